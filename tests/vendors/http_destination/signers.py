"""Mocks of the vendors in examples/destinations, on loopback. It prints its URL, and then a line for each accepted message.

The `linkhub` SDK checks Popbill's login, and botocore checks the signatures for Amazon SNS. Neither makes a request.
Responses to the text "refuse" have a code that no rule lists.
"""

import json
import os
from base64 import b64encode
from datetime import datetime, timedelta, timezone
from hashlib import sha512
from http.server import BaseHTTPRequestHandler, HTTPServer
from types import SimpleNamespace
from urllib.parse import parse_qsl

from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from linkhub import Token

KEY = os.environ["KEY"]
TOKEN = "token+of/the=mock"


def is_recent(text, pattern, hours=0):
    time = datetime.strptime(text, pattern).replace(tzinfo=timezone(timedelta(hours=hours)))
    return abs(datetime.now(timezone.utc) - time) < timedelta(minutes=10)


def basic(password):
    return "Basic " + b64encode(f"SMS_ID:{password}".encode()).decode()


def accept(to, text, response):
    if text == "refuse":
        return 400, {"code": "UNLISTED", "resultCode": "01"}
    print(json.dumps([to, text]), flush=True)
    return 200, response


def popbill_login(headers, body):
    """Lets the SDK build the same login, and compares the two."""
    made = {}
    response = SimpleNamespace(status=200, read=lambda: b"{}")
    sdk = Token()
    sdk.getTime = lambda *_: headers["x-lh-date"]
    sdk._getconn = lambda *_: SimpleNamespace(
        request=lambda _method, _path, text, fields: made.update(fields, body=text),
        getresponse=lambda: response,
    )
    fields = json.loads(body)
    sdk.get("LINK_ID", KEY, "POPBILL", fields["access_id"], fields["scope"])

    is_same = body == made["body"] and all(headers[name] == made[name] for name in ("Authorization", "x-lh-version"))
    if is_same and is_recent(headers["x-lh-date"], "%Y-%m-%dT%H:%M:%SZ"):
        return 200, {"session_token": TOKEN}
    return 401, {"code": -1}


def popbill(headers, body):
    if headers["Authorization"] != f"Bearer {TOKEN}":
        return 401, {}
    (message,) = json.loads(body)["msgs"]
    return accept(message["rcv"], message["msg"], {"receiptNum": "026123113000000001"})


def infobank_login(headers, _body):
    if [headers["X-IB-Client-Id"], headers["X-IB-Client-Passwd"]] != ["CLIENT_ID", KEY]:
        return 401, {}
    return 200, {"code": "A000", "data": {"token": TOKEN}}


def infobank(headers, body):
    if headers["Authorization"] != f"Bearer {TOKEN}":
        return 401, {}
    message = json.loads(body)
    return accept(message["to"], message["text"], {"code": "A000", "msgKey": "M1"})


def gabia_login(headers, body):
    if [headers["Authorization"], body] != [basic(KEY), "grant_type=client_credentials"]:
        return 401, {}
    return 200, {"access_token": TOKEN, "expires_in": 3600}


def gabia(headers, body):
    if headers.get_all("Authorization") != [basic(TOKEN)]:
        return 400, {"code": "token_verification_failed"}
    form = dict(parse_qsl(body, strict_parsing=True))
    return accept(form["phone"], form["message"], {"code": "200", "data": {"INSERT_ID": 1}})


def inicis(_headers, body):
    form = dict(parse_qsl(body, strict_parsing=True))
    names = ["type", "paymethod", "timestamp", "clientIp", "mid", "tid"]
    if form["type"] == "PartialRefund":
        names += ["price", "confirmPrice"]

    signed = KEY + "".join(form[name] for name in names)
    if form["hashData"] != sha512(signed.encode()).hexdigest() or not is_recent(form["timestamp"], "%Y%m%d%H%M%S", 9):
        return 200, {"resultCode": "01"}
    return accept(form["tid"], form["msg"], {"resultCode": "00"})


def sns(headers, body):
    time = headers["X-Amz-Date"]
    request = AWSRequest("POST", f"http://{headers['Host']}/", {"X-Amz-Date": time}, body.encode())
    request.context["timestamp"] = time
    signer = SigV4Auth(Credentials("ACCESS_KEY_ID", KEY), "sns", "ap-northeast-1")
    signature = signer.signature(signer.string_to_sign(request, signer.canonical_request(request)), request)
    signer._inject_signature_to_request(request, signature)

    if headers["Authorization"] != request.headers["Authorization"] or not is_recent(time, "%Y%m%dT%H%M%SZ"):
        return 403, "<ErrorResponse><Error><Code>SignatureDoesNotMatch</Code></Error></ErrorResponse>"
    form = dict(parse_qsl(body, strict_parsing=True))
    result = "<PublishResponse><PublishResult><MessageId>1</MessageId></PublishResult></PublishResponse>"
    return accept(form["PhoneNumber"], form["Message"], result)


ROUTES = {
    "/POPBILL/Token": popbill_login,
    "/SMS": popbill,
    "/LMS": popbill,
    "/v1/auth/token": infobank_login,
    "/v1/send/sms": infobank,
    "/v1/send/mms": infobank,
    "/oauth/token": gabia_login,
    "/api/send/sms": gabia,
    "/api/send/lms": gabia,
    "/api/v1/refund": inicis,
    "/": sns,
}


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"])).decode()
        status, response = ROUTES[self.path](self.headers, body)
        is_xml = isinstance(response, str)
        data = (response if is_xml else json.dumps(response)).encode()

        self.send_response(status)
        self.send_header("Content-Type", "text/xml" if is_xml else "application/json")
        self.send_header("Content-Length", str(len(data)))
        self.send_header("Connection", "close")
        self.end_headers()
        self.wfile.write(data)

    def log_message(self, *_):
        pass


server = HTTPServer(("127.0.0.1", 0), Handler)
print(f"127.0.0.1:{server.server_port}", flush=True)
server.serve_forever()
