"""Checks our Authorization headers with Solapi's SDK, and uses the sandbox through it."""

import sys
from unittest import TestCase

from solapi import SolapiMessageService
from solapi.error.MessageNotReceiveError import MessageNotReceivedError
from solapi.lib.authenticator import Authenticator
from solapi.model import RequestMessage, SendRequestConfig
from solapi.model.kakao.kakao_option import KakaoOption
from solapi.model.request.messages.get_messages import GetMessagesRequest

url, secret, *headers = sys.argv[1:]
TEXT = '주문 7: A&B + 100% "ready"'


def service(api_secret):
    client = SolapiMessageService("KEY", api_secret)
    client.base_url = url
    return client


def message(to="010-0000-0001", **fields):
    return RequestMessage(from_="0212345678", to=to, **fields)


def send(our_id, **fields):
    config = SendRequestConfig(show_message_list=True)
    response = service(secret).send(message(custom_fields={"ow": our_id}, **fields), config)
    return response.message_list[0].message_id


assert len(set(headers)) == len(headers) > 1, "each request has its own salt"
for header in headers:
    parts = dict(part.split("=") for part in header.removeprefix("HMAC-SHA256 ").split(", "))
    assert parts["signature"] == Authenticator.get_signature(secret, parts["date"] + parts["salt"])

their_id = send("sms", type="SMS", text=TEXT)
send("lms", type="LMS", text="가" * 46, subject="Your order")
send("abroad", type="SMS", text=TEXT, to="2025550123", country="1")
fallback = message(type="SMS", text="Order 7", auto_type_detect=None)
send(
    "alimtalk",
    type="ATA",
    kakao_options=KakaoOption(pf_id="shop", template_id="order", variables={"no": "7"}),
    replacements=[fallback.model_dump(exclude_none=True, by_alias=True)],
)

(row,) = service(secret).get_messages(GetMessagesRequest(message_id=their_id)).message_list.values()
assert (row.status_code, row.custom_fields) == ("4000", {"ow": "sms"})
assert service(secret).get_balance().balance == 1_000_000

with TestCase().assertRaises(MessageNotReceivedError):
    send("too long", type="SMS", text="x" * 91)
with TestCase().assertRaisesRegex(Exception, "SignatureDoesNotMatch"):
    service("wrong").get_balance()
