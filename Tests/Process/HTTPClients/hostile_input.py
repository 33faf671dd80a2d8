#!/usr/bin/env python3
"""Sends a gateway what nobody should, through every call of its own description.

    hostile_input.py http://127.0.0.1:8080 --token WORD --json-suite DIRECTORY

DIRECTORY has the files of JSONTestSuite. No response may be a server error, invalid JSON must be refused as such, and a key of any name
must be read back as it was written. Prints a line for each failure and exits with 1 if there is one.
"""

import argparse
import http.client
import json
import pathlib
import socket
import sys
import urllib.parse

from awkward_strings import awkward_strings

# How many failures are shown.
SHOWN_MAX = 50
KEY_BYTES_MAX = 512


class Caller:
    """One connection, opened again when the gateway has closed it."""

    def __init__(self, address, token):
        self.host, self.port = address.hostname, address.port
        self.headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
        self.connection = None

    def call(self, method, path, body=None):
        for attempt in (1, 2):
            try:
                self.connection = self.connection or http.client.HTTPConnection(self.host, self.port, timeout=30)
                self.connection.request(method, path, body, self.headers)
                answer = self.connection.getresponse()
                return answer.status, answer.read()
            except (http.client.HTTPException, OSError):
                self.connection = None
                if attempt == 2:
                    raise

    def document(self, path):
        return json.loads(self.call("GET", path)[1])

    def raw(self, text):
        """The status of whatever is sent as it is; 0 for a connection that ends without an answer."""
        with socket.create_connection((self.host, self.port), timeout=30) as connection:
            connection.sendall(text)
            answer = b""
            while b"\r\n" not in answer:
                part = connection.recv(4096)
                if not part:
                    return 0
                answer += part
            return int(answer.split(b" ", 2)[1])


def operations(document):
    """Method, path with made-up parameters, and whether there is a JSON body; streams and changes of the ring are left out."""
    for path, methods in document["paths"].items():
        for method, operation in methods.items():
            if path.startswith("/sharding/") or path == "/login":
                continue
            if "text/event-stream" in operation["responses"].get("200", {}).get("content", {}):
                continue
            yield method.upper(), path, "application/json" in operation.get("requestBody", {}).get("content", {})


def json_suite(caller, document, folder):
    """Every text of the suite as a body of every call that takes one."""
    texts = {file.name: file.read_bytes() for file in sorted(folder.glob("*.json"))}
    assert len(texts) > 100, "the suite is not there"
    for method, path, has_body in operations(document):
        if not has_body:
            continue
        target = path.replace("{n}", "1").replace("{", "").replace("}", "")
        for name, text in texts.items():
            status, answer = caller.call(method, target, text)
            is_refused = status == 400
            if status >= 500:
                yield f"{method} {target} with {name}: {status} {answer[:200]}"
            elif name.startswith("n_") and not is_refused:
                yield f"{method} {target} takes {name}, which is no JSON: {status} {answer[:200]}"
            elif name.startswith("y_") and is_refused:
                yield f"{method} {target} refuses {name}, which is JSON: {answer[:200]}"


def awkward_keys(caller, strings):
    """Every string as a key and as its value. All are written before any is read, which shows two names that became one key."""
    written = []
    for text in strings:
        name = urllib.parse.quote(text, safe="")
        is_valid = len(text.encode()) <= KEY_BYTES_MAX and not text.startswith("\0")
        # Both spellings of JSON: as UTF-8, and as escapes with surrogate pairs.
        for is_escaped in (False, True):
            status, answer = caller.call("PUT", f"/kv/{name}", json.dumps({"value": text}, ensure_ascii=is_escaped).encode())
            if status != (200 if is_valid else 422):
                yield f"PUT /kv/{name}: {status} {answer[:200]}"
            elif is_valid and (found := caller.document(f"/kv/{name}")).get("value") != text:
                yield f"GET /kv/{name} after its PUT: {found!a}"
        if is_valid:
            written.append((text, name))
    for text, name in written:
        found = caller.document(f"/kv/{name}")
        if (found.get("key"), found.get("value")) != (text, text):
            yield f"GET /kv/{name}: {found!a}"
        listed = caller.document(f"/kv?prefix={name}&limit=1")
        if [item.get("key") for item in listed.get("items", [])] != [text]:
            yield f"GET /kv?prefix={name}&limit=1: {listed!a}"
    for _, name in written:
        statuses = [caller.call(method, f"/kv/{name}")[0] for method in ("DELETE", "GET")]
        if statuses != [204, 404]:
            yield f"DELETE and then GET /kv/{name}: {statuses}"


def awkward_paths(caller, document, strings):
    """Every string in place of the parameters of every path that can be read."""
    paths = [path for method, path, _ in operations(document) if "{" in path and method == "GET"]
    for text in strings:
        name = urllib.parse.quote(text, safe="")
        for path in paths:
            target = "/".join(name if part.startswith("{") else part for part in path.split("/"))
            status, answer = caller.call("GET", target)
            if status >= 500:
                yield f"GET {target}: {status} {answer[:200]}"


def bare_requests(caller):
    """Requests that two programs on the way could understand in two ways, floods, and ways out of a folder."""
    head = b"POST /login HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
    cases = {
        "two lengths": (head + b"Content-Length: 2\r\nContent-Length: 3\r\n\r\n{}x", {400}),
        "a length and chunks": (
            head + b"Content-Length: 4\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\nGET /x HTTP/1.1\r\n\r\n", {400}),
        "chunks that are not the last encoding": (head + b"Transfer-Encoding: chunked, identity\r\n\r\n0\r\n\r\n", {400}),
        "an unknown encoding": (head + b"Transfer-Encoding: xchunked\r\n\r\n0\r\n\r\n", {400, 501}),
        "a space before the colon": (b"GET /health HTTP/1.1\r\nHost: localhost\r\nX-A : 1\r\n\r\n", {400}),
        "a folded header": (b"GET /health HTTP/1.1\r\nHost: localhost\r\nX-A: 1\r\n 2\r\n\r\n", {200, 400}),
        "no host": (b"GET /health HTTP/1.1\r\n\r\n", {400}),
        "two hosts": (b"GET /health HTTP/1.1\r\nHost: localhost\r\nHost: other\r\n\r\n", {400}),
        "a flood of headers": (
            b"GET /health HTTP/1.1\r\nHost: localhost\r\n" + b"X-A: 1\r\n" * 100_000 + b"\r\n", {400, 431}),
        "a long line": (b"GET /" + b"a" * 200_000 + b" HTTP/1.1\r\nHost: localhost\r\n\r\n", {400, 414, 431}),
        "a way out of the folder": (b"GET /web/../../../etc/passwd HTTP/1.1\r\nHost: localhost\r\n\r\n", {404}),
        "an encoded way out": (
            b"GET /web/%2e%2e%2f%2e%2e%2fetc%2fpasswd HTTP/1.1\r\nHost: localhost\r\n\r\n", {404}),
        "a null in the path": (b"GET /web/base.css%00.html HTTP/1.1\r\nHost: localhost\r\n\r\n", {404}),
    }
    for what, (text, expected) in cases.items():
        try:
            status = caller.raw(text)
        except ConnectionError:
            status = 0
        if status not in expected:
            yield f"{what}: expected {sorted(expected)}, found {status}"


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("gateway")
    parser.add_argument("--token", required=True)
    parser.add_argument("--json-suite", type=pathlib.Path, help="folder of JSONTestSuite's files; without it that part is skipped")
    parser.add_argument("--seed", type=int, default=1, help="of the awkward strings")
    arguments = parser.parse_args()
    caller = Caller(urllib.parse.urlsplit(arguments.gateway), arguments.token)
    document = caller.document("/openapi.json")
    strings = awkward_strings(arguments.seed, KEY_BYTES_MAX)
    failures = [*bare_requests(caller), *awkward_keys(caller, strings), *awkward_paths(caller, document, strings)]
    if arguments.json_suite:
        failures += json_suite(caller, document, arguments.json_suite)
    for failure in failures[:SHOWN_MAX]:
        print(failure)
    print(f"{len(failures)} failures; {len(strings)} awkward strings from seed {arguments.seed}")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
