"""Uses the sandbox through Twilio's SDK, and prints a status callback that the SDK has signed."""

import sys
from unittest import TestCase
from urllib.parse import urlencode

from twilio.base.exceptions import TwilioRestException
from twilio.request_validator import RequestValidator
from twilio.rest import Client

url, token, account, our_id = sys.argv[1:]
TO, FROM, TEXT = "+821000000001", "+12025550100", '주문 7: A&B + 100% "ready"'

client = Client(account, token)
client.api.base_url = url
query = urlencode({"id": our_id})
callback = f"https://shop.example/hook?{query}"

sent = client.messages.create(to=TO, from_=FROM, body=TEXT, status_callback=callback)
assert client.messages(sent.sid).fetch().status == "queued"
theirs, ours = client.messages.list(to=TO, page_size=1)
assert theirs.sid == sent.sid
assert (theirs.date_created - ours.date_created).total_seconds() >= 0
assert client.api.account.balance.fetch().currency == "USD"

with TestCase().assertRaises(TwilioRestException) as refusal:
    client.messages.create(to="010-0000-0001", from_=FROM, body=TEXT)
assert refusal.exception.code == 21211

form = {"To": TO, "MessageStatus": "delivered", "MessageSid": ours.sid, "Body": TEXT, "ErrorCode": ""}
print(query, RequestValidator(token).compute_signature(callback, form), urlencode(form), sep="\n")
