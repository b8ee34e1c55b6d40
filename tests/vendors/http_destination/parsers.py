"""Reads rendered bodies with Python's own parsers. Each must have exactly the expected value in its field `v`.

Standard input is a JSON list of cases: the parsers from the outside in, the body, the value, and the template.
"""

import json
import sys
from email import message_from_bytes
from urllib.parse import parse_qsl, urlsplit
from xml.etree.ElementTree import fromstring


def read_json(body):
    value = json.loads(body)["v"]
    return value if value is None or isinstance(value, str) else json.dumps(value)


def read_form(body):
    fields = parse_qsl(body, keep_blank_values=True, strict_parsing=True, errors="strict")
    assert [name for name, _ in fields] == ["a", "v", "z"], body
    return fields[1][1]


def read_xml(body):
    (element,) = fromstring(body)
    assert len(element) == 0, body
    return element.text or ""


def read_multipart(body):
    message = message_from_bytes(b"Content-Type: multipart/form-data; boundary=XyZ\r\n\r\n" + body.encode())
    (part,) = message.get_payload()
    return part.get_payload(decode=True).decode()


PARSERS = {
    "json": read_json,
    "form": read_form,
    "query": lambda url: read_form(urlsplit(url).query),
    "xml": read_xml,
    "attribute": lambda body: fromstring(body).attrib["v"],
    "multipart": read_multipart,
}

cases = json.loads(sys.stdin.buffer.read())
for parsers, body, expected, template in cases:
    value = body
    for parser in parsers.split():
        value = PARSERS[parser](value)
    assert value == expected, (template, body, value, expected)
print(len(cases), "read back")
