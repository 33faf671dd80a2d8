"""The systems that peers.py compares, each as three servers on loopback (nginx as one).

A system has a method for each kind of work that it supports. The method takes the number of operations in flight and returns
a `Result`."""

import contextlib
import itertools
import json
import os
import random
import socket
import subprocess
import time

from drivers import NatsDriver, StormoDriver, System
from figures_kit import HERE, groups, launcher, output, report
from peer_clients import (
    GrpcSession,
    HttpSession,
    NatsSession,
    PeerError,
    Result,
    field,
    fields,
    grpc_headers,
)
from peer_values import endless_values

VALUE_BYTES = 100
RECORD_BYTES = 200
HTTP_KEYS = 10_000
WARM_UP_SECONDS = 1
# Gets begin with cold caches, and beside the flushes of earlier puts. Their warm-up and their run are so many times as long.
GET_STRETCH = 3
FILL_CLIENTS = 256
FILL_BYTES_IN_FLIGHT = 2 << 20


class LoadedSystem(System):
    """`start` launches the servers, and `fill` stores the keys in the order of their numbers.

    If its time is over first, `fill` lowers `keys` to the number stored."""

    def __init__(self, options, folder, stack, keys=1, value_bytes=VALUE_BYTES):
        super().__init__(options, folder, stack)
        self.keys, self.value_bytes = keys, value_bytes
        self.values, self.records = endless_values(value_bytes), endless_values(RECORD_BYTES)
        self.fill_clients = min(FILL_CLIENTS, FILL_BYTES_IN_FLIGHT // value_bytes, keys)

    def tool(self, name):
        return self.options.tools / "bin" / name

    def wrk(self, url, method, connections):
        values = self.folder / "values.jsonl"
        values.write_bytes(b"\n".join(itertools.islice(self.values, min(HTTP_KEYS, self.keys))))

        def run(seconds):
            flags = ["-t", 1, "-c", connections, "-d", seconds, "--timeout", 30, "--latency", "-s", HERE / "peers-wrk.lua"]
            text = output(self.tool("wrk"), *flags, url, "--", method, values)
            if "Non-2xx" in text or "Socket errors" in text:
                raise SystemExit(f"requests to {self.name} failed:\n{text}")
            p99, unit = groups(r"\s99%\s+([\d.]+)(us|ms|s)", text)
            return Result(float(*groups(r"Requests/sec:\s+([\d.]+)", text)), float(p99) * {"us": 0.001, "ms": 1, "s": 1000}[unit])

        run(WARM_UP_SECONDS)
        return run(self.options.seconds)


class Stormo(LoadedSystem, StormoDriver):
    durability = "synced by 2 of 3; a record by every in-sync replica"
    TXN = (
        b"POST /txn HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: application/json\r\n"
        b"Idempotency-Key: %b\r\nIdempotency-Scope: retries\r\nContent-Length: %d\r\n\r\n%b"
    )

    def start(self):
        self.start_supervised()

    def fill(self):
        flags = ["--keys", self.keys, "--value-bytes", self.value_bytes, "--duration", f"{self.options.load_seconds}s"]
        (run,) = report(self.options.program, "bench", "kv", "fill", "--data", self.cluster.data, *flags)["runs"]
        self.keys = run["operations"]
        if not self.options.large:
            self.cluster.put_over_http(list(itertools.islice(self.values, min(HTTP_KEYS, self.keys))))

    def bench(self, workload, in_flight, *flags, stretch=1):
        times = ["--duration", f"{stretch * self.options.seconds}s", "--warm-up", f"{stretch * WARM_UP_SECONDS}s"]
        data = ["--data", self.cluster.data, "--keys", self.keys, "--value-bytes", self.value_bytes, "--no-fill"]
        (run,) = report(self.options.program, "bench", *workload.split(), "--concurrency", in_flight, *data, *times, *flags)["runs"]
        if run["errors"]:
            raise PeerError(f"operations failed: {run['errors']}")
        return Result(run["per_second"], run["p99_us"] / 1000)

    def put(self, in_flight):
        return self.bench("kv put", in_flight)

    def cas(self, in_flight):
        return self.bench("kv cas", in_flight)

    def txn(self, in_flight):
        with HttpSession(self.cluster.state["gateway_ports"][0], in_flight) as session:
            return session.rate([self.transactor() for _ in range(in_flight)], WARM_UP_SECONDS, self.options.seconds)

    def transactor(self):
        """Checks and writes two keys, with the request that the Python and TypeScript packages send."""
        keys = [b"txn.%b" % os.urandom(8).hex().encode() for _ in range(2)]
        checks = [b'{"key":"%b","absent":true}' % key for key in keys]
        while True:
            writes = [b'{"key":"%b","value":%b}' % (key, next(self.values)) for key in keys]
            body = b'{"checks":[%b],"reads":[],"writes":[%b],"records":[],"acks":[]}' % (b",".join(checks), b",".join(writes))
            response = json.loads((yield self.TXN % (os.urandom(16).hex().encode(), len(body), body)))
            checks = [b'{"key":"%b","version":"%b"}' % (key, write["version"].encode()) for key, write in zip(keys, response["writes"], strict=True)]

    def swift_txn(self, in_flight):
        return self.bench("kv txn", in_flight)

    def get(self, in_flight):
        return self.bench("kv get", in_flight, stretch=GET_STRETCH)

    def publish(self, in_flight):
        return self.bench("topic publish", in_flight, "--record-bytes", RECORD_BYTES, "--batch", 1)

    def http_get(self, connections):
        return self.wrk(self.cluster.url, "GET", connections)

    def http_put(self, connections):
        return self.wrk(self.cluster.url, "PUT", connections)


class DrivenSystem(LoadedSystem):
    """A system under a load generator of peer_clients.py. A subclass connects to its leader and defines the clients."""

    cas_keys = (b"cas.%d" % number for number in itertools.count())

    def fill(self):
        def keys():
            for number in range(self.keys):
                if number >= self.fill_clients and time.monotonic() > deadline:
                    return
                yield b"key.%d" % number

        with self.connect() as session:
            shared, deadline = keys(), time.monotonic() + self.options.load_seconds
            self.keys = sum(session.run([self.writer(shared) for _ in range(self.fill_clients)]))

    def random_keys(self):
        while True:
            yield b"key.%d" % (random.random() * self.keys)

    def rate(self, session, clients, stretch=1):
        with session:
            return session.rate(clients, stretch * WARM_UP_SECONDS, stretch * self.options.seconds)

    def put(self, in_flight):
        return self.rate(self.connect(), [self.writer(self.random_keys()) for _ in range(in_flight)])

    def cas(self, in_flight):
        return self.rate(self.connect(), [self.swapper(next(self.cas_keys)) for _ in range(in_flight)])

    def get(self, in_flight):
        return self.rate(self.connect(), [self.reader(self.random_keys()) for _ in range(in_flight)], GET_STRETCH)


class Nats(DrivenSystem, NatsDriver):
    durability = "synced by 2 of 3 (`sync_interval: always`)"

    def start(self):
        self.start_cluster(self.options.tools / "python/bin/nats-server")
        # A key-value bucket is a stream that keeps the last message of each subject.
        self.create_stream("KV_bench", subjects=["$KV.bench.>"], max_msgs_per_subject=1, discard="new", allow_rollup_hdrs=True, deny_delete=True)
        self.create_stream("records")

    def connect(self, stream="KV_bench"):
        return NatsSession(self.leader_port(f"STREAM.INFO.{stream}"))

    def writer(self, keys):
        for key in keys:
            yield b"$KV.bench." + key, b"", next(self.values)

    def swapper(self, key):
        sequence = b"0"
        while True:
            response = yield b"$KV.bench." + key, b"NATS/1.0\r\nNats-Expected-Last-Subject-Sequence: %b\r\n\r\n" % sequence, next(self.values)
            sequence = response.partition(b'"seq":')[2].rstrip(b"}")

    def reader(self, keys):
        """Asks the stream's leader. A direct get is faster, but any replica may serve it with an old value."""
        for key in keys:
            yield b"$JS.API.STREAM.MSG.GET.KV_bench", b"", b'{"last_by_subj":"$KV.bench.%b"}' % key

    def publisher(self):
        while True:
            yield b"records", b"", next(self.records)

    def publish(self, in_flight):
        return self.rate(self.connect("records"), [self.publisher() for _ in range(in_flight)])


class Etcd(DrivenSystem):
    """The field numbers are those of etcd's rpc.proto."""

    name = "etcd"
    durability = "synced by 2 of 3"
    PUT, RANGE, TXN, STATUS = (grpc_headers(b"/etcdserverpb." + method) for method in (b"KV/Put", b"KV/Range", b"KV/Txn", b"Maintenance/Status"))

    def start(self):
        self.launch_members(["127.0.0.1"] * 3)
        # The first election is not part of the time to load.
        self.connect().socket.close()

    def launch_members(self, hosts):
        (self.version,) = groups(r"etcd Version: (\S+)", output(self.tool("etcd"), "--version"))
        ports = launcher.free_ports(6)
        self.ports = ports[:3]
        members = {f"e{index}": f"http://{hosts[index]}:{port}" for index, port in enumerate(ports[3:])}
        self.urls = [f"http://{host}:{port}" for host, port in zip(hosts, self.ports, strict=True)]
        for (name, peer_url), url in zip(members.items(), self.urls, strict=True):
            self.launch(
                *(self.tool("etcd"), "--name", name, "--data-dir", name, "--logger", "zap", "--log-level", "error"),
                *("--listen-client-urls", url, "--advertise-client-urls", url),
                *("--listen-peer-urls", peer_url, "--initial-advertise-peer-urls", peer_url),
                *("--initial-cluster", ",".join(map("=".join, members.items()))),
                # Every revision is kept, and the default quota is 2 GiB.
                *(("--quota-backend-bytes", 16 << 30) if self.options.large else ()),
            )

    def is_leader(self, port):
        with GrpcSession(port) as session:
            status = fields(session.call((self.STATUS, b"")))
        member, leader = fields(status[1])[2], status.get(4)
        return member == leader

    def connect(self):
        return GrpcSession(self.wait_for(lambda: next(filter(self.is_leader, self.ports), None)))

    def writer(self, keys):
        for key in keys:
            yield self.PUT, field(1, key) + field(2, next(self.values))

    def txn(self, in_flight):
        return self.rate(self.connect(), [self.swapper(next(self.cas_keys), next(self.cas_keys)) for _ in range(in_flight)])

    # etcd has one kind of transaction for both of Stormo's.
    swift_txn = txn

    def swapper(self, *keys):
        """Compares the revision of each key and writes it, in one Txn."""
        parts, revision = [(field(2, 2) + field(3, key), field(1, key)) for key in keys], 0
        while True:
            request, expected = b"", field(6, revision)
            for comparison, name in parts:
                request += field(1, comparison + expected) + field(2, field(2, name + field(2, next(self.values))))
            response = fields((yield self.TXN, request))
            if not response.get(2):
                raise PeerError(f"the comparison of {keys} failed")
            revision = fields(response[1])[3]

    def reader(self, keys):
        for key in keys:
            if b'"note":' not in (yield self.RANGE, field(1, key)):
                raise PeerError(f"{key} is missing")


class Valkey(LoadedSystem):
    name = "Valkey"
    durability = "synced by the primary, received by 1 of 2 replicas (`appendfsync always`, `WAIT 1`)"

    def start(self):
        (self.version,) = groups(r"v=(\S+)", output(self.tool("valkey-server"), "--version"))
        self.port, *replicas = launcher.free_ports(3)
        for port in (self.port, *replicas):
            (self.folder / str(port)).mkdir()
            self.launch(
                *(self.tool("valkey-server"), "--bind", "127.0.0.1", "--port", port, "--dir", port, "--save", ""),
                *("--appendonly", "yes", "--appendfsync", "always", "--repl-diskless-sync-delay", 0),
                *(("--replicaof", "127.0.0.1", self.port) if port in replicas else ()),
            )
        command = [self.tool("valkey-cli"), "-p", str(self.port), "info", "replication"]
        self.wait_for(lambda: subprocess.run(command, capture_output=True, check=False).stdout.count(b"state=online") == 2)

    def benchmark(self, *flags):
        """Returns the command that sends SET. The tool can vary only the value's id; Valkey never compresses values together."""
        value = next(self.values).decode()
        value = value.replace(json.loads(value)["id"], "__rand_1st__", 1)
        return [*map(str, (self.tool("valkey-benchmark"), "-p", self.port, "-r", self.keys, "--csv", *flags)), "SET", "key:__rand_int__", value]

    def fill(self):
        command = self.benchmark("-n", self.keys, "--sequential", "-c", 1, "-P", self.fill_clients)
        with contextlib.suppress(subprocess.TimeoutExpired):
            result = subprocess.run(command, capture_output=True, text=True, timeout=self.options.load_seconds, check=False)
            if result.returncode != 0:
                raise PeerError(result.stderr.strip()[-200:])
        self.keys = int(output(self.tool("valkey-cli"), "-p", self.port, "dbsize"))

    def put(self, in_flight):
        times = ["--warmup", WARM_UP_SECONDS, "--duration", self.options.seconds]
        text = output(*self.benchmark("-c", in_flight, *times), ";", "WAIT", 1, 0)
        # The tool counts both commands, and times only the first.
        return Result(float(*groups(r'WAIT[^"]*","([\d.]+)"', text)) / 2, None)


class Nginx(LoadedSystem):
    name = "nginx"
    durability = "stores nothing: both rows are a GET of one static file"

    def start(self):
        program = self.options.tools / "sbin/nginx"
        (self.version,) = groups(r"nginx/(\S+)", subprocess.run([program, "-v"], capture_output=True, text=True, check=True).stderr)
        (port,) = launcher.free_ports(1)
        self.url = f"http://127.0.0.1:{port}"
        (self.folder / "value").write_bytes(next(self.records))
        paths = "".join(f"{kind}_temp_path {kind};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        (self.folder / "nginx.conf").write_text(f"""
            daemon off; worker_processes auto; pid nginx.pid; {"user root;" if os.getuid() == 0 else ""}
            events {{}}
            http {{
                access_log off; keepalive_requests 1000000000; open_file_cache max=10; default_type application/json; {paths}
                server {{ listen 127.0.0.1:{port}; location ~ ^/kv/ {{ alias value; }} }}
            }}""")
        self.launch(program, "-p", self.folder, "-c", "nginx.conf", "-e", "stderr")
        self.wait_for(lambda: socket.create_connection(("127.0.0.1", port)).close() is None)

    def fill(self):
        """It serves one file for all keys."""

    def http_get(self, connections):
        return self.wrk(self.url, "GET", connections)

    http_put = http_get
