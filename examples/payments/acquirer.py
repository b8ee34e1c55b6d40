"""A mock acquirer with idempotency keys. It prints its address, and then one line for each request.

The card's last digit decides: 2 is declined with 403, and 3 is charged, but gets a 500 the first time.
"""

import json
import re
from http.server import BaseHTTPRequestHandler, HTTPServer

Response = tuple[int, dict[str, str]]

responses: dict[str, Response] = {}  # by Idempotency-Key
payments: set[str] = set()


def carry_out(path: str, card: str) -> Response:
    if refund := re.fullmatch(r"/payments/([^/]+)/refund", path):
        if refund[1] not in payments:
            return 404, {"code": "NO_SUCH_PAYMENT"}
        payments.remove(refund[1])
        return 200, {"code": "REFUNDED"}

    if card.endswith("2"):
        return 403, {"code": "CARD_DECLINED"}
    payment = f"pay-{card[-4:]}"
    payments.add(payment)
    return 200, {"code": "APPROVED", "id": payment}


class Acquirer(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        request = self.rfile.read(int(self.headers["Content-Length"]))
        card = json.loads(request)["card"] if request else ""
        key = self.headers["Idempotency-Key"]

        is_new = key not in responses
        if is_new:
            responses[key] = carry_out(self.path, card)
        status, fields = (500, {"code": "OOPS"}) if is_new and card.endswith("3") else responses[key]
        print(key, "POST", self.path, card or "-", status, fields["code"], flush=True)

        body = json.dumps(fields).encode()
        self.send_response_only(status)
        self.send_header("Content-Length", str(len(body)))
        self.send_header("Connection", "close")
        self.end_headers()
        self.wfile.write(body)


server = HTTPServer(("127.0.0.1", 0), Acquirer)
print(f"http://127.0.0.1:{server.server_port}", flush=True)
server.serve_forever()
