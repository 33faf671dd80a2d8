"""The shipped HAProxy file and the manual's nginx block, with a browser and with failing gateways."""

import base64
import contextlib
import json
import random
import re
import select
import signal
import socket
import ssl
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import httpx
import kit
import proxies
import pytest
import stormo
from browser import Browser

STREAMS = 12


class Interrupter(kit.LossyProxy):
    """Stands before a gateway, and ends the connection of each write of a key `lost/…` when its response arrives."""

    def __init__(self, gateway):
        folder = gateway.ca.parent
        self.server = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
        self.server.load_cert_chain(folder / "stormo.pem")
        self.client = ssl.create_default_context(cafile=gateway.ca)
        self.interrupted = []
        super().__init__(gateway)

    def _serve(self, near):
        with contextlib.suppress(OSError), contextlib.ExitStack() as stack:
            near = stack.enter_context(self.server.wrap_socket(near, server_side=True))
            far = stack.enter_context(self.client.wrap_socket(socket.create_connection(self.target), server_hostname="localhost"))
            head = near.recv(1 << 16)
            far.sendall(head)
            # A handshake's last messages make a socket readable without data, so a read must not block.
            for end in (near, far):
                end.setblocking(False)
            while True:
                for source in select.select([near, far], [], [])[0]:
                    with contextlib.suppress(ssl.SSLWantReadError):
                        if not (data := source.recv(1 << 16)):
                            return
                        if source is far and head.startswith(b"PUT /kv/lost/"):
                            self.interrupted.append(head)
                            return
                        (near if source is far else far).sendall(data)


@pytest.fixture(scope="module")
def secure(cluster):
    proxies.use_https(cluster)
    return cluster


@pytest.fixture(params=["haproxy", "nginx"])
def kind(request):
    return request.param


@pytest.fixture
def proxy(secure, kind):
    secure.restore()
    with proxies.running(kind, secure.folder, [gateway.port for gateway in secure.gateways]) as http:
        yield http


@pytest.fixture
def client(secure):
    with stormo.Client(secure.urls, token=kit.TOKEN, ca=secure.folder / "ca.crt") as client:
        yield client


@pytest.fixture(scope="module")
def browser():
    with Browser(flags=proxies.BROWSER_FLAGS) as browser:
        yield browser


def visit(browser, proxy):
    """Opens a tab at the proxy's origin, over HTTP/2."""
    browser.new_tab()
    browser.open(str(proxy.base_url.join("/ready")))
    browser.expect("the protocol", lambda: browser.evaluate("performance.getEntriesByType('navigation')[0]?.nextHopProtocol"), "h2")


def fetch(method, path, body, **headers):
    """Returns the script of a request, whose promise has the status, or 0 without a response."""
    headers |= {"Authorization": f"Bearer {kit.TOKEN}", "Content-Type": "application/json"}
    options = json.dumps({"method": method, "headers": headers, "body": json.dumps(body)})
    return f"fetch('{path}', {{ ...{options}, signal: window.leaving?.signal }}).then(({{ status }}) => status, () => 0)"


@contextlib.contextmanager
def frozen(*gateways):
    for gateway in gateways:
        gateway.child.send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        for gateway in gateways:
            gateway.child.send_signal(signal.SIGCONT)


@contextlib.contextmanager
def watches(proxy, key):
    """Yields the lines of two streams, by the gateway that serves each."""
    with contextlib.ExitStack() as stack:
        streams = [stack.enter_context(proxy.stream("GET", f"/watch?key={key}")) for _ in range(2)]
        lines = {stream.headers["X-Served-By"]: stream.iter_lines() for stream in streams}
        assert set(lines) == {"g0", "g1"}
        yield lines


def test_a_browser_follows_more_than_six_streams_and_none_is_buffered(proxy, client, browser, kind):
    keys = [f"{kind}/{number}" for number in range(STREAMS)]
    paths = [client.stream_ticket(f"/watch?key={key}").path for key in keys]
    visit(browser, proxy)
    browser.evaluate(f"""window.seen = []; {json.dumps(paths)}.forEach((path, index) =>
        new EventSource(path).addEventListener("put", ({{ data }}) => (seen[index] = JSON.parse(data).value)))""")
    for value in ("first", "second"):
        client.write_many([stormo.Put(key, value) for key in keys])
        browser.expect("the values", lambda: browser.evaluate("seen"), [value] * STREAMS)
    browser.close_tab()


@pytest.mark.parametrize("way", ["abort", "close"])
def test_a_browser_that_leaves_ends_its_wait(proxy, secure, client, browser, kind, way):
    def waiting():
        return sum(proxies.metric(gateway, "requests_waiting") for gateway in secure.gateways)

    queue = f"{kind}-{way}"
    client.create_topic(queue, partitions=1)
    client.create_queue(queue, queue)
    # The first tab's stream keeps the connection open, so the proxy learns only that one request of it was cancelled.
    visit(browser, proxy)
    staying = client.stream_ticket("/watch?key=staying").path
    browser.evaluate(f"new Promise((opened) => (window.events = new EventSource('{staying}'), events.onopen = () => opened()))")
    kit.eventually(lambda: waiting() == 0)
    visit(browser, proxy)
    browser.evaluate(f"window.leaving = new AbortController(); void {fetch('POST', f'/queues/{queue}/receive', {'wait_ms': 60_000})}")
    kit.eventually(lambda: waiting() == 1)
    left_at = time.monotonic()
    if way == "abort":
        browser.evaluate("leaving.abort()")
    else:
        browser.close_tab()
    kit.eventually(lambda: waiting() == 0)
    assert time.monotonic() - left_at < 30, "the wait ended by itself"
    client.publish(queue, "job")
    assert [message.attempt for message in client.receive(queue, wait=20)] == [1]


@pytest.mark.parametrize("sender", ["http1.1", "http2", "browser"])
def test_a_conditional_put_whose_response_is_lost_is_not_repeated(secure, client, browser, kind, sender):
    key, condition = f"lost/{kind}-{sender}", {"If-None-Match": "*"}
    with contextlib.ExitStack() as stack:
        links = [stack.enter_context(contextlib.closing(Interrupter(gateway))) for gateway in secure.gateways]
        proxy = stack.enter_context(proxies.running(kind, secure.folder, [link.listener.getsockname()[1] for link in links]))
        if sender == "browser":
            visit(browser, proxy)
            status = browser.evaluate(fetch("PUT", f"/kv/{key}", {"value": "ada"}, **condition))
        else:
            curl = ["curl", f"--{sender}", "--cacert", secure.folder / "ca.crt", "-o", "/dev/null", "-w", "%{http_code}", "-X", "PUT"]
            request = ["-H", f"Authorization: Bearer {kit.TOKEN}", "-H", "If-None-Match: *", "--json", '{"value":"ada"}']
            status = int(kit.run(*curl, *request, str(proxy.base_url.join(f"/kv/{key}"))))
    heads = [head for link in links for head in link.interrupted]
    assert (status, len(heads)) == (502, 1)
    assert re.findall(rb"(?i)\nx-forwarded-for: (.*)\r", heads[0]) == [b"127.0.0.1"]
    assert client.get(key).value == "ada"


class DyingGateway(BaseHTTPRequestHandler):
    """Passes the checks, and closes the connection of any other request without a response."""

    def do_GET(self):
        self.rfile.read(int(self.headers.get("Content-Length", "0")))
        if self.path != "/ready":
            self.server.arrivals.append(self.path)
            return
        self.send_response_only(204 if self.command == "OPTIONS" else 200)
        self.send_header("X-Served-By", self.server.name)
        self.end_headers()

    do_OPTIONS = do_POST = do_PUT = do_DELETE = do_GET


@pytest.fixture(scope="module")
def before_dying_gateways(tmp_path_factory):
    """Yields a client of HAProxy, and the targets that have reached its gateways."""
    folder, arrivals, ports = tmp_path_factory.mktemp("dying"), [], [kit.free_port(), kit.free_port()]
    proxies.make_certificates(folder)
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    tls.load_cert_chain(folder / "stormo.pem")
    with contextlib.ExitStack() as stack:
        for number, port in enumerate(ports):
            server = stack.enter_context(ThreadingHTTPServer(("127.0.0.1", port), DyingGateway))
            server.socket, server.arrivals, server.name = tls.wrap_socket(server.socket, server_side=True), arrivals, f"g{number}"
            threading.Thread(target=server.serve_forever, daemon=True).start()
            stack.callback(server.shutdown)
        yield stack.enter_context(proxies.running("haproxy", folder, ports)), arrivals


@pytest.mark.parametrize(
    ("request_line", "headers", "is_repeated"),
    [
        ("PUT /kv/cameras/7", {"If-None-Match": "*"}, False),
        ("PUT /kv/cameras/7/stream", {"If-None-Match": "*"}, False),
        ("DELETE /kv/night/watch", {"If-Match": '"v"'}, False),
        ("DELETE /floors/3", {"If-Match": '"v"'}, False),
        ("PUT /kv/cameras/7/stream", {"Idempotency-Scope": "caller"}, False),
        ("POST /kv/increment", {"Accept": "text/event-stream"}, False),
        ("POST /lock/acquire?wait_ms=1", {}, False),
        ("POST /imports", {}, False),
        ("POST /receive", {"Idempotency-Scope": "caller"}, False),
        ("PUT /kv/cameras/7/stream", {}, True),
        ("GET /topics/t/stream", {"If-None-Match": '"v"'}, True),
        ("POST /kv/increment", {"Idempotency-Key": "k"}, True),
        ("POST /imports", {"Idempotency-Key": "k"}, True),
        ("POST /queues/q/ack", {}, True),
        ("POST /queues/q/receive", {}, True),
        ("POST /", {"X-Amz-Target": "AmazonSQS.ReceiveMessage"}, True),
    ],
)
def test_every_backend_of_haproxy_repeats_only_what_cannot_act_twice(before_dying_gateways, request_line, headers, is_repeated):
    proxy, arrivals = before_dying_gateways
    arrivals.clear()
    assert proxy.request(*request_line.split(), headers=headers | {"Connection": "close"}).status_code == 502
    assert len(arrivals) == (4 if is_repeated else 1)


def test_stormo_up_has_the_shipped_rules_for_retries_and_routing():
    def rules(path):
        return re.findall(r"(?m)^ *((?:backend|use_backend|http-request (?:set-var|disable-l7-retry))\b(?! relay).*)", path.read_text())

    assert rules(kit.PROJECT / "Sources/Stormo/Stormo/Up/Balancer.swift") == rules(kit.PROJECT / "deploy/haproxy/haproxy.cfg")


def test_a_write_passes_a_dead_gateway_with_its_path_and_body(proxy, secure, client, kind):
    secure.gateways[0].kill()
    for number in range(2):
        key = f"{kind}/cart/../stock//{number}"
        # The extension keeps httpx from resolving the dots itself.
        response = proxy.put("/", json={"value": number}, headers={"If-None-Match": "*"}, extensions={"target": f"/kv/{key}".encode()})
        assert response.status_code == 200, response.text
        assert client.get(key).value == number


@pytest.mark.parametrize("size", [800_000, 1 << 20])
def test_a_large_binary_value_passes(proxy, browser, size):
    text = base64.b64encode(random.Random(size).randbytes(size)).decode()
    assert proxy.put("/kv/large", json={"value_base64": text}).status_code == 200
    assert proxy.get("/kv/large").json()["value_base64"] == text
    visit(browser, proxy)
    assert browser.evaluate(fetch("PUT", "/kv/large", {"value_base64": text})) == 200


@pytest.mark.parametrize("kind", ["haproxy"])
def test_gateways_that_miss_a_check_keep_their_streams_and_requests(proxy, secure):
    with watches(proxy, "paused") as streams:
        with frozen(*secure.gateways):
            kit.eventually(lambda: "UP" not in proxies.check_states(secure.folder).values())
            response = kit.in_background(lambda: proxy.put("/kv/paused", json={"value": "awake"}, headers={"If-None-Match": "*"}))
        assert response().status_code == 200
        for lines in streams.values():
            assert any("awake" in line for line in lines)


@pytest.mark.parametrize("kind", ["haproxy"])
def test_a_gateway_that_stays_silent_loses_its_streams_and_requests_until_it_wakes(proxy, secure):
    with watches(proxy, "silent") as streams, frozen(secure.gateways[0]):
        # The first of these requests precede the verdict of the checks, and must pass too.
        assert [proxy.get("/ready").headers["X-Served-By"] for _ in range(2)] == ["g1", "g1"]
        kit.eventually(lambda: set(proxies.check_states(secure.folder, "gateway-1").values()) == {"DOWN"})
        with pytest.raises(httpx.TransportError) as ended:
            list(streams["g0"])
        assert not isinstance(ended.value, httpx.TimeoutException)
        assert proxy.put("/kv/silent", json={"value": "served"}).status_code == 200
        assert any("served" in line for line in streams["g1"])
    kit.eventually(lambda: proxies.is_balanced(proxy))


def test_haproxy_takes_a_stopping_gateway_out_within_its_drain():
    shipped = (kit.PROJECT / "deploy/haproxy/haproxy.cfg").read_text()
    setting = (kit.PROJECT / "docs/configuration.md").read_text().partition("### gateway.drain")[2]
    drain_ms = 1000 * int(re.search(r"default `(\d+)s`", setting)[1])
    checks = re.findall(r"default-server check inter (\d+)ms fastinter (\d+)ms fall (\d+) ", shipped)
    assert len(checks) == shipped.count("default-server check")
    assert max(int(inter) + int(fastinter) * (int(fall) - 1) for inter, fastinter, fall in checks) < drain_ms


def test_each_server_of_haproxy_tracks_its_own_gateway():
    shipped = (kit.PROJECT / "deploy/haproxy/haproxy.cfg").read_text()
    for backend in shipped.split("\nbackend ")[1:]:
        for name, options in re.findall(r"(?m)^ +server (gateway-\d+) \S+ ?(.*)", backend):
            assert options == ("" if "default-server check" in backend else f"track gateways/{name}")


def test_haproxy_admits_as_many_streams_as_its_gateways_have_connections():
    shipped = (kit.PROJECT / "deploy/haproxy/haproxy.cfg").read_text()
    setting = (kit.PROJECT / "docs/configuration.md").read_text().partition("### gateway.connections-max")[2]
    connections = int(re.search(r"at most (\d+)", setting)[1])
    streams = shipped.partition("\nbackend streams\n")[2]
    assert int(re.search(r"default-server .*maxconn (\d+)", streams)[1]) == connections
    assert int(re.search(r"(?m)^ +maxconn (\d+)", shipped)[1]) == connections * streams.count("\n    server ")
