"""One case: a cluster is filled and suffers its fault, and a restarted gateway must serve whatever still has its majorities."""

import asyncio
import collections
import contextlib
import hashlib
import hmac
import json
import re
import time

import httpx
import stormo
import work
from cluster import GATEWAYS, TOKEN, Cluster, CommandFailed
from identities import draw_ids, write_identity
from placement import Placement, Survivors

# The promise holds for requests that begin this long after the fault.
ONSET_SECONDS = 3
PROMISED_SECONDS = 5
START_SECONDS_MAX = 60
# How long `status` may take to become right, and the partitions to come to rest.
SETTLING_SECONDS_MAX = 30
# Longer than `node.balance-interval`, after which a leadership returns to the first replica.
REST_SECONDS = 11
POLL_SECONDS = 0.5
# Each `status` asks all nodes for all topics, which on few cores can delay followers enough to change in-sync sets.
REST_POLL_SECONDS = REST_SECONDS / 3
# `status` rounds to one decimal, and never to zero.
PERCENT_TOLERANCE = 0.11
# The kinds of problems by which `status` calls a topic unavailable.
OUTAGE_KINDS = {"no_quorum", "no_data", "no_primary", "not_writable", "topics_unknown"}
USER, PASSWORD = "ada", "the password of the outage test"
# It needs valid credentials and no data. `/session` would answer a wrong token with 200.
GUARDED_PATH = "/sharding/locate?key=any"
DISK_MEBIBYTES = 256


class Trial:
    def __init__(self, program, folder, case):
        self._case, self._findings = case, []
        # The seconds and the name of the slowest promised request.
        self._slowest = (0, "none")
        # The soak's small ring and quick balancing would hide what the defaults do.
        self._cluster = Cluster(program, folder, 1, case.shape, DISK_MEBIBYTES, node_flags=("--journal-segment-bytes", "1MiB"))
        self._gateway = self._cluster.servers[GATEWAYS[0]]
        self._url = f"http://{self._gateway.address}:7400"

    @contextlib.asynccontextmanager
    async def _prepared(self):
        async with contextlib.AsyncExitStack() as stack:
            stack.callback(self._cluster.remove)
            # Nothing here uses TLS, and loading the system's certificates is slow.
            self._http = await stack.enter_async_context(httpx.AsyncClient(base_url=self._url, trust_env=False, verify=False, timeout=None))
            await self._prepare()
            yield stack

    async def lose_packets(self, percent):
        """Returns the calls that fail with the package's default timeout."""
        async with self._prepared(), self._client() as client:
            requests = list(work.requests(self._placement))
            with self._cluster.losing_packets(percent):
                async with asyncio.timeout(2 * START_SECONDS_MAX):
                    results = await asyncio.gather(*(request.perform(client) for request in requests), return_exceptions=True)
        return [f"{request.kind} {request.subject}: {error!r}" for request, error in zip(requests, results, strict=True) if error]

    async def perform(self):
        """Returns the broken promises."""
        async with self._prepared() as stack:
            self._fault = self._case.choose_fault(self._placement)
            self._survivors = Survivors(self._case.shape.nodes, self._fault)
            self._requests = list(work.requests(self._placement))
            self._promised = [request for request in self._requests if request.is_promised(self._survivors)]
            print(f"{self._case.shape}; {self._fault}; {len(self._promised)} of {len(self._requests)} requests must succeed")
            if not (has_accounts := self._survivors.can_read_accounts(self._placement)):
                await self._start_bystander()
            stack.enter_context(self._cluster.cut(self._fault.links))
            for name in self._fault.killed:
                self._cluster.servers[name].kill()
            await asyncio.sleep(ONSET_SECONDS)
            self._gateway.kill()
            await self._start_gateway()
            # A password's hash takes a third of a second of CPU time, so it must not compete with the other requests.
            if has_accounts:
                await self._check_sign_in()
            else:
                await self._check_refused_sign_in()
                await self._check_bystander()
                print("the accounts and most of their copies are lost, so the requests use the token of the gateway's settings")
                self._token = TOKEN
            await self._check_separate_clients()
            await self._check_shared_client()
            print(f"the slowest request, {self._slowest[1]}, took {self._slowest[0]:.1f} s")
            await asyncio.gather(self._check_listings(), self._check_refusals(), self._check_pause(), self._check_status(), self._check_rest())
            if not has_accounts:
                await self._check_bystander()
            for process in self._cluster.processes:
                if process.exit_code is not None:
                    self._findings.append(f"{process.name} has ended with {process.exit_code}")
        return self._findings

    async def form_ring(self):
        """Returns the ring of the cluster, which gets no data."""
        try:
            await self._start_nodes()
            return Placement(self._cluster.seeds, (), ()).ring
        finally:
            self._cluster.remove()

    async def _start_nodes(self):
        for name, node_id in draw_ids(self._case.shape.nodes, self._case.seed).items():
            write_identity(self._cluster.disks[name].data, name, node_id)
        self._cluster.start_nodes()
        await require(self._missing_nodes)

    async def _prepare(self):
        cluster = self._cluster
        await self._start_nodes()
        self._token, self._revoked_token = [
            json.loads(await cluster.command("token", "create", name, "--role", "operator", "-o", "json"))["token"] for name in ("kept", "revoked")
        ]
        await cluster.command("token", "revoke", "revoked")
        await self._start_gateway()
        user = {"password": PASSWORD, "role": "client"}
        async with asyncio.timeout(START_SECONDS_MAX), stormo.AsyncClient(self._url, token=TOKEN) as client:
            await self._send_until_served("PUT", f"/users/{USER}", TOKEN, json=user)
            await work.create_data(client)
        await require(self._unsettled_partitions)
        if self._case.is_warm:
            async with asyncio.timeout(START_SECONDS_MAX), self._client() as client:
                await asyncio.gather(*(request.perform(client) for request in work.requests(self._placement)))
            await require(self._unsettled_partitions)

    async def _missing_nodes(self):
        status = await self._cluster.status()
        if sum(node["state"] == "alive" and "statistics" in node for node in status["nodes"]) < len(self._case.shape.nodes):
            yield f"not all nodes are there: {status['problems']}"

    async def _unsettled_partitions(self):
        self._placement = Placement(self._cluster.seeds, work.TOPICS, work.QUEUES)
        if not self._placement.is_settled:
            yield "some replicas are moving, or not in sync"

    async def _start_gateway(self):
        async def silence():
            try:
                await self._http.get("/health", timeout=PROMISED_SECONDS)
            except httpx.TransportError as error:
                yield f"the gateway does not listen: {error!r}"

        self._gateway.start()
        await require(silence)

    def _client(self):
        return stormo.AsyncClient(self._url, token=self._token)

    async def _send(self, method, path, token=None, **options):
        return await self._http.request(method, path, headers={"Authorization": f"Bearer {token}"} if token else {}, **options)

    async def _send_until_served(self, *request, **options):
        """Repeats a request after a 503 or 504, as the package does, and returns the document."""
        while (response := await self._send(*request, **options)).status_code in (503, 504):
            print(response.request, response.text)
            await asyncio.sleep(POLL_SECONDS)
        if not response.is_success:
            raise work.WrongResult(f"{response.status_code} {response.text}")
        return response.json()

    async def _check_sign_in(self):
        async def with_password():
            token = (await self._send_until_served("POST", "/login", json={"username": USER, "password": PASSWORD}))["token"]
            # The cookie would sign in the requests that must be refused.
            self._http.cookies.clear()
            digest = hmac.new(b"stormo session", token.rpartition(".")[0].encode(), hashlib.sha256).hexdigest()
            if self._survivors.can_serve(self._placement.of_keys(f"\0gateway/ended-session/{digest}")):
                await self._send_until_served("GET", GUARDED_PATH, token)

        attempts = {"token": self._send_until_served("GET", GUARDED_PATH, self._token), "password": with_password()}
        for means, error in zip(attempts, await asyncio.gather(*map(failure_of, attempts.values())), strict=True):
            if error:
                self._findings.append(f"sign-in with a {means} failed: {error}")

    async def _start_bystander(self):
        """Starts the second gateway, which reads the accounts before the fault and keeps running."""

        async def refusal():
            if (status := await self._status_at_bystander(self._token)) != 200:
                yield f"the second gateway answers a token with {status}"

        self._cluster.servers[GATEWAYS[1]].start()
        await require(refusal)

    async def _status_at_bystander(self, token):
        return await self._status_of("GET", f"http://{self._cluster.servers[GATEWAYS[1]].address}:7400{GUARDED_PATH}", token)

    async def _status_of(self, *request, **options):
        try:
            return (await self._send(*request, timeout=PROMISED_SECONDS, **options)).status_code
        except httpx.TransportError as error:
            return repr(error)

    async def _check_bystander(self):
        if (status := await self._status_at_bystander(self._token)) != 200:
            self._findings.append(f"a gateway that has read the accounts before their loss answers a token with {status}")
        if await self._status_at_bystander(self._revoked_token) == 200:
            self._findings.append("a gateway that has read the accounts before their loss accepts a revoked token")

    async def _check_refused_sign_in(self):
        """A 401 would tell a client that its credentials are wrong. Accounts that have only lost links may still be read."""
        allowed = (503,) if self._survivors.have_lost_accounts(self._placement) else (200, 503)
        statuses = {
            "token": await self._status_of("GET", GUARDED_PATH, self._token),
            "password": await self._status_of("POST", "/login", json={"username": USER, "password": PASSWORD}),
        }
        self._http.cookies.clear()
        for means, status in statuses.items():
            if status not in allowed:
                self._findings.append(f"a gateway that started without the accounts answers a {means} with {status}")

    async def _check_refusals(self):
        for what, token in (("no token", None), ("a wrong token", "wrong"), ("a revoked token", self._revoked_token)):
            with contextlib.suppress(httpx.TransportError):
                response = await self._send("GET", GUARDED_PATH, token, timeout=PROMISED_SECONDS)
                if response.status_code not in (401, 429, 503):
                    self._findings.append(f"a request with {what} got {response.status_code}")

    async def _check_pause(self):
        """Only a client that draws another idempotency key is told to retry at once."""
        lost = [request.subject for request in self._requests if request.kind == "put" and self._survivors.have_lost(request.data[0])]
        if not lost or self._fault.links:
            return
        for scope in ("retries", "caller"):
            headers = {"Authorization": f"Bearer {self._token}", "Idempotency-Key": work.unique(), "Idempotency-Scope": scope}
            response = await self._http.get(f"/kv/{lost[0]}", headers=headers)
            if (response.status_code, response.headers.get("Retry-After") == "0") != (503, scope == "retries"):
                self._findings.append(f"a lost key with the scope {scope} got {response.status_code} and {response.headers.get('Retry-After')}")

    async def _perform_promised(self, request, client):
        began = time.monotonic()
        failure = await failure_of(request.perform(client))
        self._slowest = max(self._slowest, (time.monotonic() - began, f"{request.kind} {request.subject}"))
        return failure

    async def _check_separate_clients(self):
        """A client's first write has an idempotency key, and shares its request with no other call."""

        async def perform_alone(request):
            async with self._client() as client:
                return await self._perform_promised(request, client)

        await self._report("from separate clients", await asyncio.gather(*map(perform_alone, self._promised)))

    async def _check_shared_client(self):
        """One client combines calls, and those that lack a majority must not hold up the others."""
        async with self._client() as client:
            hopeless = [asyncio.create_task(request.perform(client)) for request in self._requests if request not in self._promised]
            errors = await asyncio.gather(*(self._perform_promised(request, client) for request in self._promised))
            for task in hopeless:
                task.cancel()
            await asyncio.gather(*hopeless, return_exceptions=True)
        await self._report(f"from one client, beside {len(hopeless)} requests without a majority", errors)

    async def _report(self, circumstances, errors):
        failures = collections.defaultdict(list)
        for request, error in zip(self._promised, errors, strict=True):
            if error:
                failures[request.kind].append((request, error))

        async def describe(kind):
            (request, error), *_ = failures[kind]
            # The package would tell the gateway's reason only after its default timeout.
            async with stormo.AsyncClient(self._url, token=self._token, timeout=PROMISED_SECONDS - 1) as client:
                again = await failure_of(request.perform(client)) or "success"
            count = f"{len(failures[kind])} of {sum(each.kind == kind for each in self._promised)}"
            return f"{kind}: {count} failed {circumstances}, such as {request.subject} ({error}; tried again: {again})"

        self._findings += await asyncio.gather(*map(describe, failures))

    async def _check_listings(self):
        await asyncio.gather(
            self._check_listing("/kv", "key", work.LISTED_KEYS, prefix="listed/"),
            self._check_listing("/topics", "name", work.TOPICS),
            self._check_listing("/queues", "name", work.QUEUES),
        )

    async def _check_listing(self, path, member, expected, **query):
        missing, query = set(expected), {"limit": 25, **query}
        while True:
            try:
                page = (await self._send("GET", path, TOKEN, params=query, timeout=PROMISED_SECONDS)).raise_for_status().json()
            except (httpx.HTTPStatusError, httpx.TransportError) as error:
                is_outage = isinstance(error, httpx.TransportError) or error.response.is_server_error
                if not (is_outage and self._fault):
                    self._findings.append(f"GET {path} failed: {error!r}")
                return
            missing -= {item[member] for item in page["items"]}
            if page["next_cursor"] is None:
                break
            query["cursor"] = page["next_cursor"]
        if missing:
            self._findings.append(f"GET {path} succeeded without {sorted(missing)}")

    async def _check_status(self):
        self._findings += await lasting(self._status_errors, SETTLING_SECONDS_MAX)

    async def _status_errors(self):
        status, placement, survivors = await self._cluster.status(), self._placement, self._survivors
        texts = " | ".join(problem["text"] for problem in status["problems"] if problem["kind"] in OUTAGE_KINDS)
        # The bounds differ only if links are cut.
        least = placement.ring.percent(survivors.have_lost)
        most = placement.ring.percent(lambda replicas: not survivors.can_serve([replicas]))
        reported = float(match[1]) if (match := re.search(r"([\d.]+) % of all keys", texts)) else 0
        if not least - PERCENT_TOLERANCE <= reported <= most + PERCENT_TOLERANCE or (least and not reported):
            yield f"{least:.1f} to {most:.1f} % of the keys are unavailable, but status says: {texts}"
        named = set(re.findall(r"[\w-]+", texts))
        named |= {topic["name"] for topic in status.get("topics", ()) if topic["without_primary"] or topic.get("unknown")}
        unnamed, misnamed = [], []
        for name, partitions in placement.topics.items():
            if name in named:
                if all(survivors.can_serve(placement.of_partition(partition)) for partition in partitions):
                    misnamed.append(name)
            # Without its own register, a topic's name may be unknown.
            elif survivors.can_serve(placement.of_keys(f"\0topic/{name}")) and any(survivors.have_lost(each.replicas) for each in partitions):
                unnamed.append(name)
        if unnamed:
            yield f"status does not name the unavailable topics {unnamed}: {texts}"
        if misnamed:
            yield f"status calls the available topics {misnamed} unavailable: {texts}"

    async def _check_rest(self):
        """Publishes go on meanwhile, because a partition without them does not notice a follower that it cannot reach."""

        async def keep_publishing(request, client):
            while True:
                await asyncio.gather(failure_of(request.perform(client)), asyncio.sleep(1))

        async with self._client() as client:
            tasks = [asyncio.create_task(keep_publishing(request, client)) for request in self._promised if request.kind == "publish"]
            try:
                await self._await_rest()
            finally:
                for task in tasks:
                    task.cancel()
                await asyncio.gather(*tasks, return_exceptions=True)

    async def _await_rest(self):
        began = changed = time.monotonic()
        first = last = None
        while (now := time.monotonic()) - began < SETTLING_SECONDS_MAX + REST_SECONDS:
            if counts := await self._changes():
                if counts != last:
                    first, last, changed = first or counts, counts, time.monotonic()
                elif now - changed >= REST_SECONDS:
                    return
            await asyncio.sleep(REST_POLL_SECONDS)
        growth = {name: last[name] - first[name] for name in last} if last else "some nodes report no statistics"
        self._findings.append(f"the partitions have not come to rest in {now - began:.0f} s: {growth}")

    async def _changes(self):
        """Returns the sums of the surviving nodes' counters, or None if one of them does not answer."""
        with contextlib.suppress(CommandFailed, KeyError):
            statistics = [node["statistics"] for node in (await self._cluster.status())["nodes"] if node["name"] in self._survivors.nodes]
            return {name: sum(each[name] for each in statistics) for name in ("elections_won_total", "in_sync_changes_total")}
        return None


async def failure_of(request):
    """Returns None if the request succeeds in time, and otherwise the reason."""
    try:
        async with asyncio.timeout(PROMISED_SECONDS):
            await request
    except TimeoutError:
        return f"no success within {PROMISED_SECONDS} s"
    except (stormo.StormoError, httpx.TransportError, work.WrongResult) as error:
        return repr(error)
    return None


async def lasting(problems, seconds):
    """Waits until the asynchronous generator `problems` yields nothing. Returns what it still yields after `seconds`."""
    began = time.monotonic()
    while True:
        try:
            found = [problem async for problem in problems()]
        except CommandFailed as error:
            found = [str(error)]
        if not found or time.monotonic() - began > seconds:
            return found
        await asyncio.sleep(POLL_SECONDS + (time.monotonic() - began) / 5)


async def require(problems):
    assert not (found := await lasting(problems, START_SECONDS_MAX)), found
