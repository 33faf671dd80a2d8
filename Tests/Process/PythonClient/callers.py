"""Concurrent calls of one client, with the same interface for threads, asyncio and Node, and a proxy that interferes with them."""

import asyncio
import concurrent.futures
import contextlib
import dataclasses
import http.client
import http.server
import itertools
import json
import socket
import struct
import subprocess
import threading

import kit
import stormo
from drivers import camel

# The result of a proxy's rule that resets the connection.
RESET = "reset"


def refusal(status, code, **members):
    return status, {}, json.dumps({"status": status, "code": code, "detail": "scripted", **members}).encode()


def call(method, *args, **options):
    return method, args, options


@dataclasses.dataclass
class Outcome:
    gives: object = None
    raises: str | None = None
    message: str = ""
    problem: dict | None = None
    key: str | None = None
    is_unknown: bool = False


def outcome_of(result):
    match result:
        case stormo.StormoError():
            name = "ClientClosed" if isinstance(result, stormo.ClientClosed) else type(result).__name__
            key, is_unknown = getattr(result, "idempotency_key", None), isinstance(result, stormo.OutcomeUnknown)
            return Outcome(None, name, str(result), result.problem, key, is_unknown)
        case stormo.Entry():
            return Outcome(result.value)
        case stormo.Published():
            return Outcome(dataclasses.asdict(result))
    return Outcome(result)


def finish(futures):
    return [future.result(kit.PATIENCE_SECONDS) for future in futures]


class Callers:
    """`start` begins calls at once, and returns a future of each one's outcome. `lock` returns the token of a released lock."""

    def run(self, calls):
        return finish(self.start(calls))

    def results(self, calls):
        outcomes = self.run(calls)
        assert [outcome for outcome in outcomes if outcome.raises] == []
        return [outcome.gives for outcome in outcomes]

    def one(self, *args, **options):
        return self.run([call(*args, **options)])[0]


class Threads(Callers):
    def __init__(self, gateways, **options):
        self._client = stormo.Client(gateways, **options)
        self._pool = concurrent.futures.ThreadPoolExecutor(300)

    def _perform(self, begun, method, args, options):
        begun.wait()
        try:
            if method == "lock":
                with self._client.lock(*args, **options) as lock:
                    return Outcome(lock.token)
            return outcome_of(getattr(self._client, method)(*args, **options))
        except stormo.StormoError as error:
            return outcome_of(error)

    def start(self, calls):
        begun = threading.Event()
        futures = [self._pool.submit(self._perform, begun, *one) for one in calls]
        begun.set()
        return futures

    def close(self):
        self._client.close()
        self._pool.shutdown()


class Tasks(Callers):
    def __init__(self, gateways, **options):
        self._client = stormo.AsyncClient(gateways, **options)
        self._loop = asyncio.new_event_loop()
        threading.Thread(target=self._loop.run_forever, daemon=True).start()

    async def _perform(self, method, args, options):
        try:
            if method == "lock":
                async with self._client.lock(*args, **options) as lock:
                    return Outcome(lock.token)
            return outcome_of(await getattr(self._client, method)(*args, **options))
        except stormo.StormoError as error:
            return outcome_of(error)

    def start(self, calls):
        async def in_one_turn():
            return [asyncio.run_coroutine_threadsafe(self._perform(*one), self._loop) for one in calls]

        return asyncio.run_coroutine_threadsafe(in_one_turn(), self._loop).result(kit.PATIENCE_SECONDS)

    def close(self):
        self.one("close")
        self._loop.call_soon_threadsafe(self._loop.stop)


class Node(Callers):
    def __init__(self, project, gateways, **options):
        command = [*kit.LAUNCHER, "node", "callers.mjs", json.dumps([gateways, options])]
        self._child = subprocess.Popen(command, cwd=project, env=kit.ENVIRONMENT, text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self._futures = []
        threading.Thread(target=self._collect, daemon=True).start()

    def _collect(self):
        for number, outcome in map(json.loads, self._child.stdout):
            self._futures[number].set_result(Outcome(**outcome))

    def start(self, calls):
        first = len(self._futures)
        lines = [
            [number, camel(method), args, {camel(name): value for name, value in options.items()}]
            for number, (method, args, options) in enumerate(calls, first)
        ]
        self._futures += [concurrent.futures.Future() for _ in lines]
        print(json.dumps(lines), file=self._child.stdin, flush=True)
        return self._futures[first:]

    def close(self):
        self._child.stdin.close()
        assert self._child.wait(kit.PATIENCE_SECONDS) == 0


@dataclasses.dataclass
class Seen:
    """A request at the proxy."""

    method: str
    target: str
    headers: dict
    body: bytes
    peer: tuple
    gateway_port: int

    @property
    def entries(self):
        document = json.loads(self.body or "{}")
        return document.get("keys") or document.get("writes") or document.get("records") or []

    def forward(self):
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.gateway_port, kit.PATIENCE_SECONDS)) as connection:
            connection.request(self.method, self.target, self.body or None, self.headers)
            response = connection.getresponse()
            headers = {name: value for name in ("Stormo-Time", "Retry-After") if (value := response.getheader(name))}
            return response.status, headers, response.read()


class _Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self):
        with contextlib.suppress(ConnectionError):
            super().handle()

    def do_GET(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", "0")))
        seen = Seen(self.command, self.path, dict(self.headers), body, self.client_address, self.server.gateway_port)
        self.server.seen.append(seen)
        if (response := self.server.rule(seen)) in (None, RESET):
            if response:
                self.connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                self.connection.close()
            self.close_connection = True
            return
        status, headers, body = response
        self.send_response_only(status)
        is_whole = isinstance(body, bytes)
        for name, value in (headers | ({"Content-Length": len(body)} if is_whole else {"Transfer-Encoding": "chunked"})).items():
            self.send_header(name, value)
        self.end_headers()
        if is_whole:
            self.wfile.write(body)
            return
        for part in itertools.chain(body, [b""]):
            self.wfile.write(b"%x\r\n%b\r\n" % (len(part), part))

    do_POST = do_PUT = do_PATCH = do_DELETE = do_GET


class ScriptedProxy(http.server.ThreadingHTTPServer):
    """`rule` returns a request's status, headers and body, None to close the connection, or RESET.

    It may wait for `released`. A body may be an iterator of its parts.
    """

    request_queue_size = 1024

    def __init__(self, gateway):
        super().__init__(("127.0.0.1", kit.free_port()), _Handler)
        self.url, self.gateway_port = f"http://127.0.0.1:{self.server_port}", gateway.port
        self.rule, self.seen, self.released = Seen.forward, [], threading.Event()
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def hold(self, condition):
        self.rule = lambda seen: (not condition(seen) or self.released.wait()) and seen.forward()

    def close(self):
        self.released.set()
        self.shutdown()
        self.server_close()
