#!/usr/bin/env python3
"""Stands for an alert webhook and a heartbeat monitor on this loopback port, and prints each request on one line."""

import sys
from http.server import BaseHTTPRequestHandler, HTTPServer


class Hook(BaseHTTPRequestHandler):
    def answer(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        print(self.command, self.path, body.decode(), flush=True)
        self.send_response_only(200)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def do_GET(self) -> None:
        self.answer()

    def do_POST(self) -> None:
        self.answer()


HTTPServer(("127.0.0.1", int(sys.argv[1])), Hook).serve_forever()
