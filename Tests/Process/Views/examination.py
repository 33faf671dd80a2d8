"""One scenario: a cluster suffers its faults, its views are compared with real requests, and its advice must heal it."""

import asyncio
import contextlib
import dataclasses
import json
import time

import advice
import alerts
from cluster import GATEWAYS, Cluster
from comparison import BLAME, Finding, compare, critical_alerts, listed
from facts import Truth
from identities import draw_ids, write_identity
from placement import Placement
from probes import Probes, http_client
from scenarios import QUEUE, TOPICS, Kind
from trial import POLL_SECONDS, lasting, require
from views import Observer

# Requests that begin earlier may not have met the faults yet.
ONSET_SECONDS = 2
# How long the comparison waits until `status` names every fault. One fault can hide another.
NOTICE_SECONDS_MAX = 12
# A finding counts if it is still there in a comparison that begins this long after the faults.
SETTLING_SECONDS = 25
# How long the advice may take to lead to the next fault, and the cluster to become healthy after the last one.
ADVICE_SECONDS_MAX, RECOVERY_SECONDS_MAX = 25, 60
LOADS = (("kv", "put"), ("topic", "publish", "--record-bytes", "64"))
LOAD_SECONDS, LOAD_PAUSE_SECONDS = 20, 2
ADVICE = "useless advice"


class Examination:
    def __init__(self, program, folder, scenario, rules):
        self._scenario, self._nodes = scenario, scenario.shape.nodes
        self._cluster = Cluster(program, folder, 1, scenario.shape, scenario.disk_mebibytes, node_flags=("--journal-segment-bytes", "1MiB"))
        self._observer = Observer(self._cluster, rules)
        # For each fault that lasts, the `ExitStack` that ends it.
        self._faults = {}

    async def perform(self):
        """Returns the findings."""
        async with self._prepared():
            faults = self._scenario.choose_faults(self._placement)
            print(f"{len(self._nodes)} nodes, zones: {''.join(self._scenario.shape.zones) or 'none'}; {'; '.join(map(str, faults)) or 'no fault'}")
            for fault in faults:
                self._faults[fault] = contextlib.ExitStack()
                self._faults[fault].enter_context(self._effect(fault))
            self._began = time.monotonic()
            self._route_probes()
            await lasting(self._unnoticed_faults, NOTICE_SECONDS_MAX)
            findings = await self._compare_until_settled()
            findings += await self._follow_advice()
            print(f"ended after {self._seconds:.0f} s")
            ended = [process for process in self._cluster.processes if process.exit_code is not None]
            return findings + [f"{process.name} has ended with {process.exit_code}" for process in ended]

    async def perform_under_load(self):
        """Returns the findings of a healthy cluster. Its scrapes are closer than the rules assume, so shorter troubles fire an alert."""
        async with self._prepared():
            flags = ("--concurrency", "256", "--duration", f"{LOAD_SECONDS}s")
            loads = asyncio.gather(*(self._cluster.command("bench", *load, *flags, exit_codes=(0, 1)) for load in LOADS))
            return await self._alerts_during(loads, "under load")

    async def perform_upgrade(self, program):
        """Returns the findings of a cluster that is upgraded to `program` in the manual's order. It is scraped as under load."""
        async with self._prepared():
            return await self._alerts_during(asyncio.gather(self._upgrade(program)), "during the upgrade")

    async def _upgrade(self, program):
        for names in self._cluster.upgrade_steps(program):
            assert not await self._cluster.upgrade(names, program)
            await require(self._unready_gateways)
        await require(self._failing_requests)

    async def _alerts_during(self, work, circumstance):
        scrapes = []
        while not work.done():
            scrape, _ = await asyncio.gather(self._observer.scrape(), asyncio.sleep(LOAD_PAUSE_SECONDS))
            scrapes.append(scrape)
        print(*filter(None, await work), f"{len(scrapes)} scrapes", sep="\n")
        critical = critical_alerts(await self._observer.alerts(scrapes))
        return [Finding(BLAME, "the alerts", f"{name} fires {circumstance}") for name in critical]

    @property
    def _seconds(self):
        return time.monotonic() - self._began

    @contextlib.asynccontextmanager
    async def _prepared(self):
        async with contextlib.AsyncExitStack() as stack:
            stack.callback(self._remove)
            for name, node_id in draw_ids(self._nodes, self._scenario.seed).items():
                write_identity(self._cluster.disks[name].data, name, node_id)
            self._cluster.start_nodes()
            for name in GATEWAYS:
                self._cluster.servers[name].start()
            await require(self._unready_gateways)
            await require(self._missing_data)
            await require(self._unsettled_partitions)
            self._probes = await stack.enter_async_context(Probes(self._placement, list(map(self._observer.url, GATEWAYS))).running())
            await require(self._failing_requests)
            yield

    def _remove(self):
        # The packet filters would outlast the cluster.
        for stack in self._faults.values():
            stack.close()
        self._cluster.remove()

    async def _unready_gateways(self):
        for name in GATEWAYS:
            if (health := await self._observer.get(name, "/health")).document.get("status") != "ok":
                yield f"{name} is not healthy: {health.text or health.error}"

    async def _missing_data(self):
        documents = {f"/topics/{name}": {"partitions": count} for name, count in TOPICS.items()}
        # No message is acknowledged, and none may return.
        documents[f"/queues/{QUEUE}"] = {"topic": QUEUE, "ack_wait_sec": 3_600}
        async with http_client() as http:
            for path, document in documents.items():
                if not (response := await http.put(self._observer.url(GATEWAYS[0]) + path, json=document)).is_success:
                    yield f"PUT {path}: {response.text}"

    async def _unsettled_partitions(self):
        self._placement = Placement(self._observer.seeds, TOPICS, [QUEUE])
        if not self._placement.is_settled:
            yield "some replicas are moving, or not in sync"

    async def _failing_requests(self):
        for request, errors in self._probes.errors_from(await self._probes.await_attempts(time.monotonic())).items():
            if errors[-1]:
                yield f"{request}: {errors[-1]}"

    def _effect(self, fault):
        """Returns the context manager within which the fault lasts. It ends as its remedy would end it."""
        cluster, server = self._cluster, self._cluster.servers[fault.server]
        match fault.kind:
            case Kind.KILLED | Kind.DEAD_GATEWAY:
                return server.killed()
            case Kind.FROZEN:
                return frozen_until_restart(server)
            case Kind.RESTARTED_GATEWAY:
                server.kill()
                server.start()
                return contextlib.nullcontext()
            case Kind.CUT_LINK | Kind.CUT_OFF_GATEWAY:
                return cluster.cut([(fault.server, peer) for peer in fault.peers or self._nodes])
            case Kind.CLOSED_PORT:
                return cluster.closed_port(fault.server, fault.peers)
            case Kind.FULL_DISK:
                return cluster.disks[fault.server].filled(fault.amount)
            case Kind.SLOW_DISK | Kind.HUNG_DISK:
                return server.sync_delay(fault.amount)
            case Kind.WRONG_CLOCK:
                return server.clock_offset(fault.amount)

    def _truth(self, attempts=None):
        return Truth(self._nodes, list(self._faults), attempts or self._probes.untried)

    def _route_probes(self):
        self._probes.urls = list(map(self._observer.url, self._truth().connected_gateways))

    async def _unnoticed_faults(self):
        actions, _ = advice.plan(self._nodes, (await self._observer.command("status")).document, {}, [])
        for fault in self._faults:
            if fault.server in self._nodes and not any(action.ends(fault) for action in actions):
                yield fault

    async def _compare_until_settled(self):
        """Requests that fail only now and then prove nothing about a view, so the comparison waits for steady outcomes too."""
        expected = self._truth()
        drained = [name for name in (*expected.indispensable, *self._nodes) if name in expected.reachable - expected.disabled][:1]
        while True:
            positions = await self._probes.await_attempts(self._began + ONSET_SECONDS)
            began, is_last = time.monotonic(), self._seconds > SETTLING_SECONDS
            views = await self._observer.read_all(drained)
            await self._probes.await_attempts(began)
            truth = self._truth(self._probes.errors_from(positions))
            findings = compare(truth, views) + [f"the scenario fails no {kind}" for kind in self._scenario.harms if not truth.failing(kind)]
            self._record(truth, views, findings)
            if is_last or not (findings or truth.unsteady):
                return findings

    def _record(self, truth, views, findings):
        ready_ms = sorted(1_000 * output.seconds for name in truth.listening_gateways for output in views.gateways[name].ready) or [0]
        print(
            f"after {self._seconds:.0f} s: {len(truth.harm)} of {len(truth.attempts)} requests fail, {len(truth.unsteady)} sometimes;",
            f"status exits with {views.status.code} in {views.status.seconds:.2f} s;",
            f"/ready takes {ready_ms[len(ready_ms) // 2]:.0f} ms, at most {ready_ms[-1]:.0f};",
            f"{len(findings)} findings",
        )
        errors = {f"{request} on {listed(request.replicas)}": errors for request, errors in truth.attempts.items() if any(errors)}
        record = {"findings": list(map(str, findings)), "errors": errors, "views": dataclasses.asdict(views)}
        (self._cluster.folder / f"comparison-{self._seconds:03.0f}.json").write_text(json.dumps(record, indent=1))

    async def _follow_advice(self):
        findings, progressed = {}, time.monotonic()
        while True:
            status, actions, unknown = await self._read_advice()
            for problem in unknown:
                findings.setdefault(problem["kind"], Finding(ADVICE, "status", f"no action follows from {problem['text']}: {problem['fix']}"))
            ended = [fault for fault in self._faults if fault.kind == Kind.RESTARTED_GATEWAY or any(action.ends(fault) for action in actions)]
            said = status.document.get("problems", status.error)
            if not self._faults:
                if status.code == 0:
                    break
                if time.monotonic() - progressed > RECOVERY_SECONDS_MAX:
                    return [*findings.values(), Finding(ADVICE, "status", f"it still exits with {status.code} without any fault: {said}")]
            elif not ended and time.monotonic() - progressed > ADVICE_SECONDS_MAX:
                ended = list(self._faults)
                findings["unadvised"] = Finding(ADVICE, "status", f"none leads to {'; '.join(map(str, ended))}: {said}")
            for fault in ended:
                self._faults.pop(fault).close()
                progressed = time.monotonic()
            self._route_probes()
            await asyncio.sleep(2 * POLL_SECONDS)
        for problems in (self._unready_gateways, self._failing_requests):
            if left := await lasting(problems, RECOVERY_SECONDS_MAX):
                findings[problems] = Finding(ADVICE, "status", f"it exits with 0, but {listed(left, 2)}")
        return list(findings.values())

    async def _read_advice(self):
        """`status` says nothing about gateways, so their own pages and the alerts are read while one has a fault."""
        consoles, fired = {}, []
        status = await self._observer.command("status")
        if suspects := {fault.server for fault in self._faults}.intersection(GATEWAYS):
            scrape, *pages = await asyncio.gather(self._observer.scrape(), *(self._observer.get(name, "/cluster") for name in suspects))
            consoles = {name: page.document for name, page in zip(suspects, pages, strict=True)}
            fired = await self._observer.alerts([scrape] * alerts.LASTING_SCRAPES)
        return status, *advice.plan(self._nodes, status.document, consoles, fired)


@contextlib.contextmanager
def frozen_until_restart(server):
    with server.paused():
        yield
        server.kill()
    server.start()
