"""Sends and reads a message with the client that openapi-python-client has generated."""

import sys

from onceward_api import AuthenticatedClient
from onceward_api.api.messages import get_message, send_message
from onceward_api.models import SendMessageJsonBody

client = AuthenticatedClient(base_url=sys.argv[1], token=sys.argv[2])
body = SendMessageJsonBody(dedup_key="ORDER:7", kind="ORDER", recipient="01000000001", payload={"text": "Ready"})
result = send_message.sync(client=client, body=body)
print(get_message.sync(result.message_id, client=client).to_dict()["message"]["dedup_key"])
