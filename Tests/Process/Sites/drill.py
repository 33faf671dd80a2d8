"""One case: a zone is cut off, lost, and replaced as `doctor` advises. Every confirmed write must outlive that."""

import asyncio
import contextlib
import itertools
import time

import httpx
import stormo
from cluster import NODE_FLAGS, TOKEN, Cluster, CommandFailed
from doctor import ZONE_NOTE, Report
from identities import write_identity
from ledger import DELAYED_TOPIC, PREFIX, QUEUE, TOPIC, TOPICS, Ledger
from placement import Placement, has_majority
from probes import http_client
from trial import DISK_MEBIBYTES, GUARDED_PATH, PASSWORD, POLL_SECONDS, USER, lasting

# The first gateway is outside the lost zone, and the second inside. The third starts after the loss.
OUTSIDE, INSIDE, LATE = GATEWAYS = ("g1", "g2", "g3")
PATIENCE_SECONDS = 60
# How long the zone that is cut off tries its writes at least.
CUT_OFF_SECONDS = 5
KEYS = 200
# The first delayed records are stored with the zone, and fall due at about the time of its loss.
DELAY_SECONDS = 15
COMMANDS_MAX = 8


class Abort(Exception):
    """The later steps would fail for the same reason."""


class Drill:
    def __init__(self, program, folder, layout):
        self._layout, self._ledger, self._findings = layout, Ledger(), []
        flags = (*NODE_FLAGS, "--replication-factor", str(layout.replicas))
        self._cluster = Cluster(program, folder, 1, layout.shape, DISK_MEBIBYTES, flags, GATEWAYS)
        self._members = set(layout.shape.nodes)
        self._began, self._step = time.monotonic(), "the start"

    async def perform(self):
        """Returns the findings."""
        print(self._layout)
        async with contextlib.AsyncExitStack() as self._stack:
            self._stack.callback(self._cluster.remove)
            self._client = await self._stack.enter_async_context(self._client_of(OUTSIDE))
            try:
                await self._found()
                await self._examine()
            except Abort:
                pass
            except (CommandFailed, stormo.StormoError) as error:
                self._report([repr(error)])
            self._report(f"{each.name} has ended with {each.exit_code}" for each in self._cluster.processes if each.exit_code is not None)
        self._begin("the end")
        return self._findings

    async def _examine(self):
        if self._layout.can_be_safe:
            await self._check_safety()
            await self._lose_zone()
            await self._replace_zone()
        else:
            await self._check_warnings()

    def _begin(self, step):
        self._step = step
        print(f"{time.monotonic() - self._began:3.0f} s: {step}")

    def _report(self, findings):
        self._findings += [f"{self._step}: {finding}" for finding in findings]

    def _abort_on(self, findings):
        if findings:
            self._report(findings)
            raise Abort

    async def _require(self, problems):
        self._abort_on(await lasting(problems, PATIENCE_SECONDS))

    def _url(self, gateway):
        return f"http://{self._cluster.servers[gateway].address}:7400"

    def _client_of(self, gateway, timeout=PATIENCE_SECONDS):
        return stormo.AsyncClient(self._url(gateway), token=TOKEN, timeout=timeout)

    async def _placement(self):
        """Waits until no partition moves, because one that does has further replicas."""
        seeds, placement = [f"{self._cluster.servers[name].address}:7400" for name in sorted(self._members)], None

        async def moves():
            nonlocal placement
            if not (placement := Placement(seeds, TOPICS, ())).is_settled:
                yield "some replicas are moving, or not in sync"

        await self._require(moves)
        return placement

    async def _write(self, group, keys=KEYS, **options):
        """Every write must be confirmed."""
        errors = await self._ledger.write(self._client, group, keys, **options)
        if failed := [error for error in errors if error]:
            self._abort_on([f"{len(failed)} of {len(errors)} writes failed, such as with {failed[0]!r}"])

    # Before the loss

    def _start_node(self, server):
        write_identity(self._cluster.disks[server.name].data, server.name, self._layout.ids[server.name])
        server.start()

    async def _found(self):
        async def missing_user():
            async with http_client() as http:
                try:
                    (await http.put(f"{self._url(OUTSIDE)}/users/{USER}", json={"password": PASSWORD, "role": "client"})).raise_for_status()
                except httpx.HTTPError as error:
                    yield f"the user cannot be created: {error!r}"

        for name in self._layout.shape.nodes:
            self._start_node(self._cluster.servers[name])
        await self._await_nodes(self._members, "alive")
        for name in (OUTSIDE, INSIDE):
            self._cluster.servers[name].start()
        await self._require(missing_user)
        await self._ledger.create_topics(self._client)
        await self._write(OUTSIDE, delay_seconds=DELAY_SECONDS)
        async with self._client_of(INSIDE) as client:
            self._abort_on([repr(error) for error in await self._ledger.write(client, INSIDE, KEYS) if error][:1])

    async def _await_nodes(self, names, state):
        async def others():
            status = await self._cluster.status()
            states = dict.fromkeys(status["others"], "spare") | {node["name"]: node["state"] for node in status["nodes"]}
            for name in names:
                if states.get(name) != state:
                    yield f"{name} is {states.get(name, 'unknown')} instead of {state}"

        await self._require(others)

    async def _problems(self):
        self._doctor = await Report.read(self._cluster)
        for line in self._doctor.lines:
            yield line

    def _zone_risks(self, placement):
        """Yields what would lose its majority with a zone, computed without the program."""
        zones = self._layout.zone_by_node
        for zone in sorted(set(zones.values())):
            others = {name for name in zones if zones[name] != zone}
            if percent := placement.ring.percent(lambda replicas, others=others: not has_majority(replicas, others)):
                yield f"{percent:.1f} % of the keys depend on the zone {zone}"
            if not has_majority(placement.acceptors, others):
                yield f"the acceptors {sorted(placement.acceptors)} depend on the zone {zone}"
            if partitions := [str(each) for each in placement.partitions if not has_majority(each.replicas, others)]:
                yield f"the partitions {partitions} depend on the zone {zone}"

    async def _check_safety(self):
        """The drill goes on after a finding, to show what it costs."""
        self._begin("the layout")
        await self._require(self._problems)
        self._report(f"doctor warns without a reason: {note}" for note in self._doctor.zone_notes)
        self._report([f"doctor finds nothing, but {risk}" for risk in self._zone_risks(await self._placement())])
        shown = {node["name"]: node["zone"] for node in (await self._cluster.status())["nodes"] if node["name"] in self._members}
        if shown != {name: self._layout.zone_by_node[name] for name in self._members}:
            self._report([f"status does not show the configured zones: {shown}"])

    async def _check_warnings(self):
        """Each of the changes leaves the layout unsafe, because it concerns the largest zone."""
        self._begin("the warnings")
        await self._require(self._problems)
        if not self._doctor.zone_notes:
            self._report([f"doctor has no note on {ZONE_NOTE}, although {', and '.join(self._zone_risks(await self._placement()))}"])
        zone, spare = max(self._layout.zones, key=self._layout.zones.count), self._layout.new_nodes[0]
        self._start_node(self._cluster.add_node(spare, zone))
        await self._await_nodes([spare], "spare")
        member = self._layout.founders_in(zone)[0]
        for change in (("set-replicas", str(self._layout.replicas + 1)), ("add", spare), ("remove", member), ("replace", member, spare)):
            lines = (await self._cluster.command("ring", *change, "--dry-run")).splitlines()
            # Two nodes survive the loss of neither, whatever their zones.
            leaves_two = change[0] == "remove" and len(self._layout.zones) == 3
            danger = "while one node is down, keys could not be written" if leaves_two else "the loss of the zone"
            if not any(line.startswith("WARNING") and danger in line for line in lines):
                self._report([f"ring {' '.join(change)} gives no warning with '{danger}'"])

    # The loss

    async def _lose_zone(self):
        self._begin("the cut")
        lost = self._layout.founders_in(self._layout.lost)
        self._members -= set(lost)
        # The cut stays after the loss, so the survivors meet silence instead of refused connections.
        self._stack.enter_context(self._cluster.cut(itertools.product([*lost, INSIDE], [*self._members, OUTSIDE, LATE])))
        async with self._client_of(INSIDE, CUT_OFF_SECONDS) as client:
            # Both sides overwrite their own keys.
            inside = asyncio.create_task(self._ledger.write(client, INSIDE, KEYS))
            try:
                await self._write(OUTSIDE)
            finally:
                if confirmed := (await inside).count(None):
                    self._report([f"the zone that is cut off has confirmed {confirmed} writes"])
        self._begin("without the zone")
        for name in (*lost, INSIDE):
            self._cluster.servers[name].kill()
        self._cluster.servers[LATE].start()
        await self._write("after-the-loss")
        await self._check_data()
        await self._check_all({"a watch": self._wrong_watch, "a sign-in": self._refused_sign_in, "a backup": self._failed_backup})
        await self._await_nodes(lost, "dead")

    async def _check_all(self, checks):
        """Each check returns its findings, and is repeated until there are none."""

        async def lasting_findings(name, check):
            async def findings():
                try:
                    async with asyncio.timeout(PATIENCE_SECONDS):
                        found = await check()
                except (TimeoutError, CommandFailed, stormo.StormoError, httpx.HTTPError) as error:
                    found = [repr(error)]
                for finding in found:
                    yield f"{name}: {finding}"

            return await lasting(findings, PATIENCE_SECONDS)

        self._abort_on([*itertools.chain(*await asyncio.gather(*itertools.starmap(lasting_findings, checks.items())))])

    async def _check_data(self):
        """A wrong answer counts at once. Only deliveries may take their time."""
        ledger, client = self._ledger, self._client
        self._report(f"a read: {finding}" for finding in await ledger.wrong_reads(client))
        self._report(f"a listing: {finding}" for finding in await ledger.wrong_listing(client))
        self._report(await ledger.missing_records(client, TOPIC))
        await self._check_all({"delayed records": lambda: ledger.missing_records(client, DELAYED_TOPIC), QUEUE: lambda: ledger.missing_jobs(client)})

    async def _wrong_watch(self):
        key = f"{PREFIX}watched"
        async with contextlib.aclosing(self._client.snapshots(PREFIX)) as snapshots:
            first = await anext(snapshots)
            self._report(f"a watch: {finding}" for finding in self._ledger.wrong_keys(first))
            await self._ledger.put(self._client, key)
            return list(self._ledger.wrong_keys(await anext(snapshots)))

    async def _refused_sign_in(self):
        async with http_client() as http:
            del http.headers["Authorization"]
            session = (await http.post(f"{self._url(LATE)}/login", json={"username": USER, "password": PASSWORD})).raise_for_status().json()
            (await http.get(self._url(LATE) + GUARDED_PATH, headers={"Authorization": f"Bearer {session['token']}"})).raise_for_status()
        return []

    async def _failed_backup(self):
        await self._cluster.command("backup", "save", self._cluster.folder / "backups")
        return []

    # The repair

    async def _replace_zone(self):
        self._begin("the replacement")
        for name in self._layout.new_nodes:
            self._start_node(self._cluster.add_node(name, self._layout.lost))
        await self._await_nodes(self._layout.new_nodes, "spare")
        if len(commands := (await Report.read(self._cluster)).commands("node_down")) != 1:
            self._report([f"doctor does not advise one command for all lost nodes: {commands}"])
        await self._follow_advice()
        self._members |= set(self._layout.new_nodes)
        if (members := set((await self._placement()).ring.names.values())) != self._members:
            self._abort_on([f"doctor finds nothing, but the ring has {sorted(members)} instead of {sorted(self._members)}"])
        await self._check_safety()
        self._begin("after the replacement")
        await self._write("after-the-replacement")
        await self._check_data()

    async def _follow_advice(self):
        """Runs the advised commands until `doctor` finds nothing, while clients write."""

        async def problems_without_command():
            lines = [line async for line in self._problems()]
            for line in () if self._doctor.commands() else lines:
                yield line

        for _ in range(COMMANDS_MAX):
            await self._require(problems_without_command)
            if not self._doctor.problems:
                return
            command = self._doctor.commands()[0]
            print("stormo", *command)
            change = asyncio.create_task(self._cluster.command(*command, *([] if "--wait" in command else ["--wait"])))
            try:
                while not change.done():
                    await self._write(f"during-a-change/{time.monotonic_ns()}", keys=10)
                    await asyncio.wait([change], timeout=2 * POLL_SECONDS)
            finally:
                output = await change
            self._report(f"{' '.join(command)} warns without a reason: {line}" for line in output.splitlines() if line.startswith("WARNING"))
        self._abort_on([f"{COMMANDS_MAX} commands have not ended this: {line}" for line in self._doctor.lines])
