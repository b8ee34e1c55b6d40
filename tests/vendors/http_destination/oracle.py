"""Checks credentials with oauthlib, standardwebhooks and Naver's SDK, on loopback.

`serve` prints its URL. It answers an authentic POST with 500 and an authentic GET with 200 if
it has had exactly one such POST, so a message becomes SENT only if its lookup is authentic too.
`report URL BODY` posts a signed, chunked report.
"""

import os
import sys
from base64 import b64decode
from collections import Counter
from datetime import datetime, timezone
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from types import SimpleNamespace
from urllib.parse import parse_qsl, unquote_plus, urlsplit

from ncloud_server import ApiClient
from oauthlib.oauth2 import BackendApplicationServer, RequestValidator
from standardwebhooks import Webhook, WebhookVerificationError

SECRET = os.environ["SECRET"]
WEBHOOK = Webhook(os.environ["SIGNING_SECRET"])
TOKENS = {}
RECEIVED = Counter()


def basic_credentials(headers):
    return b64decode(headers["Authorization"].removeprefix("Basic ")).decode().split(":", 1)


class Validator(RequestValidator):
    def authenticate_client(self, request):
        given = [request.client_id, request.client_secret]
        if "Authorization" in request.headers:
            given = [unquote_plus(part) for part in basic_credentials(request.headers)]
        request.client = SimpleNamespace(client_id=given[0])
        return given == ["shop", SECRET]

    def validate_grant_type(self, client_id, grant_type, client, request):
        return grant_type == "client_credentials"

    def validate_scopes(self, client_id, scopes, client, request):
        return scopes == ["sms:send", "sms:read"]

    def save_bearer_token(self, token, request):
        TOKENS[token["access_token"]] = token

    def validate_bearer_token(self, token, scopes, request):
        return token in TOKENS


OAUTH2 = BackendApplicationServer(Validator())


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"])).decode()
        if self.path == "/token":
            _, text, status = OAUTH2.create_token_response(self.path, "POST", body, dict(self.headers))
            self.respond(status, text)
        elif self.is_authentic(body):
            RECEIVED[self.headers["X-Reference"]] += 1
            self.respond(500)
        else:
            self.respond(401)

    def do_GET(self):
        arrived_once = RECEIVED[self.path.split("=")[-1]] == 1
        self.respond(200 if self.is_authentic("") and arrived_once else 401)

    def is_authentic(self, body):
        scheme = self.path.split("/")[1]
        if scheme == "basic":
            return basic_credentials(self.headers) == ["shop", SECRET]
        if scheme == "oauth2":
            return OAUTH2.verify_request(self.path, self.command, None, dict(self.headers))[0]
        if scheme == "naver":
            return self.headers["x-ncp-apigw-signature-v2"] == self.naver_signature()
        try:
            WEBHOOK.verify(body, dict(self.headers), json_parse=False)
        except WebhookVerificationError:
            return False
        return len(self.headers.get_all("webhook-id")) == 1

    def naver_signature(self):
        url = urlsplit(self.path)
        access_key, timestamp = (
            self.headers["x-ncp-iam-access-key"],
            self.headers["x-ncp-apigw-timestamp"],
        )
        settings = SimpleNamespace(host=f"http://127.0.0.1{url.path}", access_key=access_key, secret_key=SECRET)
        client = SimpleNamespace(configuration=settings)
        return ApiClient.make_signature(client, self.command, "", parse_qsl(url.query), timestamp).decode()

    def respond(self, status, text="{}"):
        self.send_response(status)
        self.send_header("Content-Length", str(len(text)))
        self.send_header("Connection", "close")
        self.end_headers()
        self.wfile.write(text.encode())

    def log_message(self, *_):
        pass


def serve():
    server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    print(f"http://127.0.0.1:{server.server_port}", flush=True)
    server.serve_forever()


def report(url, body):
    now = datetime.now(timezone.utc)
    headers = {
        "webhook-id": "report-1",
        "webhook-timestamp": str(int(now.timestamp())),
        "webhook-signature": WEBHOOK.sign("report-1", now, body),
    }
    connection = HTTPConnection(urlsplit(url).netloc)
    connection.request(
        "POST",
        urlsplit(url).path,
        iter([body[:5].encode(), body[5:].encode()]),
        headers,
    )
    print(connection.getresponse().status)


{"serve": serve, "report": report}[sys.argv[1]](*sys.argv[2:])
