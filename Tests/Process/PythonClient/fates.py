"""Gives the first attempt at a call one fate, and checks the contract of docs/reference/retries.md."""

import contextlib
import mmap
import signal
import struct
import threading
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

import callers
import httpx
import kit
import stormo
from changing_calls import KEY_WRITES, Call, Subject

AUTHORIZATION = {"Authorization": f"Bearer {kit.TOKEN}"}
NETWORK_FATES = ("is lost", "loses its response", "arrives late")
GATEWAY_FATES = {
    "dies before": (signal.SIGKILL, False),
    "dies after": (signal.SIGKILL, True),
    "freezes before": (signal.SIGSTOP, False),
    "freezes after": (signal.SIGSTOP, True),
}
# Longer than a gateway defers the storing of a response, and than a node takes for a write that has reached it.
GRACE_SECONDS = 0.3
# A gateway rightly writes nothing for an attempt that a busy machine has delayed past the window of its write id.
MISSED_WINDOW = b"missed the window of its write id"
TRIES = 3
# A blind rival may overwrite an effect unseen, and a write counts as done just before such an overwrite. A recording rival knows
# each effect that it takes back, so a call that returns must have had one.
BLIND, RECORDING = "blind", "recording"

_whole_fleet = threading.Lock()


class Case(NamedTuple):
    call: Call
    package: str
    fate: str
    # The gateway's write to the nodes at which its fate meets it, from 1.
    write: int
    # Whether the subject was written just before, so that the nodes use a ballot that they promised then.
    is_just_written: bool
    rival: str | None

    def __str__(self):
        where = f" write {self.write}" if self.fate in GATEWAY_FATES else ""
        more = ", just written" * self.is_just_written + f", with a {self.rival} rival" * bool(self.rival)
        return f"{self.call.title} ({self.package}) {self.fate}{where}{more}"


class Http:
    """A driver that repeats a request with its `Idempotency-Key`, as the manual tells users of plain HTTP."""

    def perform(self, method, args, options, _keep=None):
        if method == "connect":
            self._gateways = args[0]
        if method != "request":
            return {"gives": None}
        verb, path, body = args
        headers = AUTHORIZATION | {"Idempotency-Key": uuid.uuid4().hex} | options.get("headers", {})
        for gateway in [self._gateways[0], *self._gateways[1:] * 3]:
            with contextlib.suppress(httpx.TransportError):
                status = httpx.request(verb, gateway + path, json=body, headers=headers, timeout=30, trust_env=False).status_code
                if status < 500:
                    return {"gives": status} if status < 300 else {"raises": {"name": "Refused"}}
        return {"raises": {"name": "OutcomeUnknown"}}

    def close(self):
        pass


class Lane:
    """A gateway that can be interrupted, behind a proxy. It runs one case at a time; retries go to the cluster's second gateway."""

    def __init__(self, cluster, library, make_driver):
        self._second, self._make_driver, self._drivers = cluster.urls[1], make_driver, {}
        self._gateway = kit.Gateway(cluster)
        self._gateway.kill()
        path = cluster.folder / f"plan-{self._gateway.port}"
        path.write_bytes(bytes(16))
        with path.open("r+b") as file:
            self._plan = mmap.mmap(file.fileno(), 0)
        self._gateway.variables |= {"LD_PRELOAD": str(library), "INTERRUPT_FILE": str(path)}
        # The gateway starts again for most cases, and hashing that password would take half of the sweep's CPU time.
        del self._gateway.variables["ADMIN_PASS"]
        self._client = stormo.Client(self._second, token=kit.TOKEN)
        self._http = httpx.Client(base_url=self._second, headers=AUTHORIZATION, timeout=30, trust_env=False)
        self._pool = ThreadPoolExecutor(1)
        # The body of the response to the last first attempt that did not meet its fate.
        self.unmet_response = b""

    def close(self):
        self._gateway.kill()
        for part in (*self._drivers.values(), self._client, self._http):
            part.close()
        self._pool.shutdown()

    @property
    def _has_fired(self):
        return struct.unpack_from("i", self._plan, 12)[0] == 1

    def run(self, case):
        """Returns the call's outcome, or None if the gateway made too few writes for its fate. Raises AssertionError on a breach."""
        for _ in range(TRIES):
            if (outcome := self._run_once(case)) or MISSED_WINDOW not in self.unmet_response:
                break
        return outcome

    def _run_once(self, case):
        if self._gateway.exit_code is not None:
            self._gateway.start()
        kit.eventually(self._gateway.is_ready)
        if case.package not in self._drivers:
            self._drivers[case.package] = self._make_driver(case.package)
        subject = Subject(f"s{uuid.uuid4().hex[:12]}", self._client, self._http, self._drivers[case.package])
        with _whole_fleet if case.call.is_global else contextlib.nullcontext():
            proxy = callers.ScriptedProxy(self._gateway)
            try:
                return self._judge(case, subject, proxy)
            finally:
                proxy.close()
                if self._has_fired:
                    self._gateway.kill()
                self._plan[:] = bytes(16)
                # Each vehicle that stayed would add a write to the next command to the fleet.
                if case.call.is_global:
                    self._http.delete(f"/drones/{subject.name}").raise_for_status()

    def _judge(self, case, subject, proxy):
        call = case.call
        subject.perform("connect", [proxy.url, self._second], token=kit.TOKEN)
        if case.is_just_written:
            self._write_conditionally(subject)
        call.prepare(subject)
        if case.is_just_written and (entry := self._client.get(subject.name)):
            subject.put(entry.value, if_version=entry.version)
        # The response has the cluster's time, which write ids need.
        if not call.is_first:
            subject.perform("get", subject.name)
        tally = Tally(call, subject)
        attempt = FirstAttempt(self, case, tally)
        proxy.rule = attempt.pass_on
        error = call.make(subject).get("raises")
        attempt.wait_for_rival()
        outcome = "returned" if not error else "unknown" if error["name"] == "OutcomeUnknown" else "refused"
        assert attempt.request, "the call sent no request that could change anything"
        assert ("first=w2." in attempt.request.target) == call.is_named, f"it began with {attempt.request.target}"
        during = kit.eventually(tally.count) if call.fires and outcome == "returned" else tally.count()
        assert during <= (outcome != "refused"), f"it {outcome} after {during} effects: {error}"
        may_hide_effect = case.rival == BLIND and call.is_undone_by_rival
        assert during == 1 or outcome != "returned" or may_hide_effect, "it returned without an effect"
        assert outcome != "unknown" or not call.is_exact or case.rival, f"its outcome is unknown: {error}"
        tally.undo(call.undo)
        is_met = attempt.finish()
        total = tally.count()
        assert total == during or (outcome == "unknown" and total == 1), f"it {outcome} after {during} effects, and now has {total}"
        if is_met:
            return outcome
        self.unmet_response = attempt.response_body
        return None

    def _write_conditionally(self, subject):
        self._client.delete(subject.name, if_version=self._client.put(subject.name, "earlier", if_absent=True))

    def interrupt(self, fate, write, request):
        """Sends a request to the gateway. Returns its pending response, once that has come or the gateway has met its fate."""
        self._plan[:] = struct.pack("4i", write, *GATEWAY_FATES[fate], 0)
        response = self._pool.submit(request.forward)
        kit.eventually(lambda: response.done() or self._has_fired)
        time.sleep(GRACE_SECONDS)
        self._plan[:4] = bytes(4)
        return response

    def wake(self):
        """Returns whether the gateway had met its fate."""
        self._gateway.child.send_signal(signal.SIGCONT)
        return self._has_fired


class Tally:
    """The effects of a call, including those that were undone."""

    def __init__(self, call, subject):
        self._call, self._subject, self._undone = call, subject, 0

    def count(self):
        return self._undone + self._call.effects(self._subject)

    def undo(self, action):
        if action:
            before = self._call.effects(self._subject)
            action(self._subject)
            # An effect that arrives between the two counts is still there, and is counted later.
            self._undone += max(0, before - self._call.effects(self._subject))

    def undo_and_record(self):
        """Only a key can be read and written in one step. Any other effect is undone only once it has been seen."""
        call, subject = self._call, self._subject
        if write := KEY_WRITES.get(call.undo):
            self._undone += call.effects(subject.exchange(write(subject)))
        elif call.effects(subject):
            self.undo(call.undo)


class FirstAttempt:
    """The rule of the proxy. The client sees its connection close, and goes on as after any lost response."""

    def __init__(self, lane, case, tally):
        self._lane, self._case, self._tally = lane, case, tally
        self.request, self._response, self._failure = None, None, None
        self._has_ended = threading.Event()

    def pass_on(self, request):
        if self.request:
            return request.forward() if self._case.fate == "loses its response" else None
        if "first=" not in request.target and not any(name.lower().startswith("idempotency-") for name in request.headers):
            return request.forward()
        self.request = request
        try:
            if self._case.fate == "loses its response":
                request.forward()
            elif self._case.fate in GATEWAY_FATES:
                self._response = self._lane.interrupt(self._case.fate, self._case.write, request)
            if self._case.rival == RECORDING:
                self._tally.undo_and_record()
            elif self._case.rival:
                self._tally.undo(self._case.call.rival or self._case.call.undo)
        except (AssertionError, OSError, httpx.HTTPError, stormo.StormoError) as error:
            self._failure = error
        finally:
            self._has_ended.set()
        return None

    def wait_for_rival(self):
        """The client can give up on its first attempt while the rival still changes the tally. Raises the rival's failure."""
        assert not self.request or self._has_ended.wait(kit.PATIENCE_SECONDS), "the rival did not end"
        if self._failure:
            raise self._failure

    @property
    def response_body(self):
        """What the gateway answered although it was to be interrupted."""
        return self._response.result(0)[2]

    def finish(self):
        """Lets what is left of the attempt run to its end. Returns whether it has met its fate."""
        is_met = self._case.fate in NETWORK_FATES or self._lane.wake()
        if self._case.fate == "arrives late":
            self.request.forward()
        elif self._response:
            self._response.exception(kit.PATIENCE_SECONDS)
        time.sleep(GRACE_SECONDS)
        return is_met
