"""Resolvers and servers that hang, and the reuse of connections. A stub plays the gateway."""

import contextlib
import http.server
import socket
import threading

import kit
import pytest
import stormo
from kit import eventually, in_background

ENTRY = b'{"key":"k","value":1,"version":"v","token":"t"}'


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        self.rfile.read(int(self.headers.get("Content-Length", "0")))
        self.server.requests.append((self.path, self.client_address))
        self.send_response(200)
        if self.path.startswith("/lock/watch"):
            self.send_header("Content-Type", "text/event-stream")
            self.end_headers()
            self.wfile.write(b"event: free\ndata: {}\n\n")
            self.server.ended.wait()
            return
        if self.path == "/lock/renew":
            # Each line restarts the client's read timeout, so the request never ends.
            while not self.server.ended.wait(0.02):
                self.send_header("X-Padding", "1")
                self.flush_headers()
        self.send_header("Content-Length", str(len(ENTRY)))
        self.end_headers()
        self.wfile.write(ENTRY)

    do_POST = do_GET

    def log_message(self, *arguments):
        pass


@pytest.fixture
def stub():
    with http.server.ThreadingHTTPServer(("127.0.0.1", kit.free_port()), Handler) as server:
        server.requests, server.ended = [], threading.Event()
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        yield server
        server.ended.set()
        server.shutdown()


class Resolver:
    """Replaces `getaddrinfo`, so that no name server is asked. The lookup of `silent.test` waits for `answers`."""

    def __init__(self):
        self.answers, self.names, self.original = threading.Event(), [], socket.getaddrinfo
        self.addresses = ["127.0.0.1"]

    def __call__(self, host, port, *arguments, **options):
        host = host.decode() if isinstance(host, bytes) else host
        if not host.endswith(".test"):
            return self.original(host, port, *arguments, **options)
        self.names.append(host)
        if host == "silent.test":
            self.answers.wait()
        if not self.addresses:
            raise socket.gaierror(socket.EAI_NONAME, "Name or service not known")
        return [entry for address in self.addresses for entry in self.original(address, port, *arguments, **options)]


@pytest.fixture
def resolver(monkeypatch):
    resolver = Resolver()
    monkeypatch.setattr(socket, "getaddrinfo", resolver)
    yield resolver
    resolver.answers.set()


@pytest.fixture(params=[stormo.Client, kit.Blocking], ids=["sync", "asyncio"])
def connect(request, stub):
    with contextlib.ExitStack() as stack:

        def make(*hosts, **options):
            client = request.param([f"http://{host}:{stub.server_port}" for host in hosts], **options)
            stack.callback(client.close)
            return client

        yield make


def test_a_loss_is_reported_while_the_renewal_still_hangs(connect, stub):
    calls = []
    client = connect("127.0.0.1")
    with pytest.raises(stormo.LockLost), client.lock("a", ttl=2, on_lost=lambda: calls.append(1)) as lock:
        eventually(lambda: calls)
        assert lock.lost.is_set()
        assert not lock.held
        stub.ended.set()
    client.close()
    assert calls == [1]


def test_a_call_ends_while_the_resolver_is_silent(connect, resolver):
    client = connect("silent.test", timeout=0.3)
    for _ in range(3):
        with pytest.raises(stormo.Unavailable, match="silent.test was not resolved in time"):
            in_background(lambda: client.put("k", 1))()
    assert resolver.names == ["silent.test"]


def test_a_silent_name_does_not_hide_the_next_gateway(connect, resolver):
    assert in_background(lambda: connect("silent.test", "good.test").get("k"))().value == 1


def test_a_late_result_serves_the_next_call(connect, resolver):
    client = connect("silent.test", timeout=1)
    with pytest.raises(stormo.Unavailable):
        in_background(lambda: client.get("k"))()
    resolver.answers.set()
    assert client.get("k").value == 1
    assert resolver.names == ["silent.test"]


def test_a_failed_lookup_is_repeated_and_each_address_is_tried(connect, resolver, stub):
    client = connect("good.test", timeout=1)
    resolver.addresses = []
    with pytest.raises(stormo.Unavailable, match="cannot resolve good.test"):
        client.get("k")
    # A bound socket that does not listen refuses connections.
    with socket.socket() as refusing:
        refusing.bind(("127.0.0.2", stub.server_port))
        resolver.addresses = ["127.0.0.2", "127.0.0.1"]
        assert client.get("k").value == 1


def test_calls_share_a_connection_beside_many_streams(connect, stub):
    client = connect("127.0.0.1")
    with contextlib.ExitStack() as stack:
        for number in range(40):
            assert next(stack.enter_context(contextlib.closing(client.watch_lock(str(number))))) is None
        for _ in range(5):
            client.get("k")
    assert len({peer for path, peer in stub.requests if path.startswith("/kv")}) == 1
