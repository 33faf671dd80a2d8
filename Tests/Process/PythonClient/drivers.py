"""Performs the steps of scenarios.py with each package. Both drivers report outcomes in the same JSON form."""

import asyncio
import contextlib
import dataclasses
import json
import re
import select
import subprocess
import threading
import time
from datetime import datetime

import kit
import stormo


class Kept:
    """The outcome of an earlier step, or a member of it."""

    def __init__(self, *path):
        self.path = path


def camel(name):
    return re.sub(r"_([a-z])", lambda match: match[1].upper(), name) if isinstance(name, str) else name


def flatten(value):
    """Returns the JSON form of an argument or a result, with the member names of TypeScript."""
    match value:
        case Kept():
            return {"$kept": [camel(member) for member in value.path]}
        case str():
            # A result may echo the caller's own key, which may be an instance of a subclass.
            return str.__str__(value)
        case bytes():
            return {"$bytes": list(value)}
        case datetime():
            return {"$time": round(value.timestamp() * 1000)}
        case int() if abs(value) >= 2**53:
            return {"$integer": str(value)}
        case Exception():
            name = type(value).__name__.replace("ValueError", "RangeError")
            return {"name": name, "message": str(value), "code": getattr(value, "code", None)}
        case list() | tuple():
            return [flatten(item) for item in value]
        case dict():
            return {camel(flatten(name)): flatten(member) for name, member in value.items()}
        case stormo.Absent(key):
            return {"key": key, "absent": True}
        case _ if dataclasses.is_dataclass(value):
            members = {name: getattr(value, name, None) for name in [*vars(value), "value"] if not name.startswith("_")}
            if isinstance(value, stormo.Put | stormo.Delete | stormo.Increment):
                members[type(value).__name__.lower()] = members.pop("key")
            return flatten({name: member for name, member in members.items() if member is not None})
    return value


class TypeScript:
    def __init__(self, command, project):
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
        self._child = subprocess.Popen([*kit.LAUNCHER, *command, "driver.mjs"], cwd=project, env=kit.ENVIRONMENT, **pipes)

    def perform(self, method, args, options, keep=None):
        args = [camel(args[0]), *args[1:]] if method == "all" else args
        line = json.dumps({"method": camel(method), "args": flatten([*args, options] if options else args), "keep": keep})
        print(line.replace("Infinity", "1e999"), file=self._child.stdin, flush=True)
        assert select.select([self._child.stdout], [], [], kit.PATIENCE_SECONDS)[0], f"{method} did not end"
        return flatten(json.loads(self._child.stdout.readline()))

    def close(self):
        """Also checks that a closed client leaves no timer or stream that keeps the process alive."""
        try:
            self._child.communicate(timeout=kit.PATIENCE_SECONDS)
        finally:
            self._child.kill()
        assert self._child.returncode == 0


class Python:
    """The methods that begin with `do_` are the steps that take more than one call."""

    def __init__(self, shell, other):
        self._shell, self._other, self._client, self._kept = shell, other, None, {}

    def perform(self, method, args, options, keep=None):
        function = getattr(self, f"do_{method}", None) or getattr(self._client, method)
        try:
            self._kept[keep] = function(*self._resolve(list(args)), **self._resolve(options))
        except (stormo.StormoError, TypeError, ValueError) as error:
            self._kept[keep] = error
            return {"raises": flatten(error)}
        return {"gives": flatten(self._kept[keep])}

    def _resolve(self, value):
        if isinstance(value, Kept):
            found = self._kept
            for member in value.path:
                found = found[member] if isinstance(found, dict | list) else getattr(found, member)
            return found
        if isinstance(value, stormo.Cancel):
            return stormo.Cancel(value.topic, self._resolve(value.id))
        if isinstance(value, dict):
            return {name: self._resolve(member) for name, member in value.items()}
        return [self._resolve(item) for item in value] if isinstance(value, list) else value

    def close(self):
        self._kept.clear()
        self._client.close()

    def do_connect(self, gateways, **options):
        if self._client:
            self._client.close()
        self._client = self._shell(gateways, **options)

    def do_value(self, value):
        return value

    def do_next(self, stream):
        return next(stream)

    def do_all(self, method, *args, **options):
        return list(getattr(self._client, method)(*args, **options))

    def do_enter(self, name, **options):
        block = contextlib.ExitStack()
        lock = block.enter_context(self._client.lock(name, **options))
        self._kept[lock] = block
        return lock

    def do_leave(self, lock):
        self._kept[lock].close()

    def do_double_contended(self, method, key):
        def double(value):
            if value == 1:
                self._other.put(key, 10)
            return value * 2

        if method == "update":
            self._client.update(key, double)
        else:
            self._client.transact_with([key], lambda entry: stormo.Changes(writes=[stormo.Put(key, double(entry.value))]))

    def do_add_one(self, method, key):
        if method == "update":
            self._client.update(key, lambda value: value + 1)
        else:
            self._client.transact_with([key], lambda entry: stormo.Changes(writes=[stormo.Put(key, entry.value + 1)]))

    def _decide_twice(self, job, second):
        """A rival outdates the first decision, which acknowledges the job."""
        key = f"{job.queue}/{job.offset}"
        seconds = {
            "nothing": None,
            "write": stormo.Changes(writes=[stormo.Put(key, 2)]),
            "commit": stormo.Changes(acks=[job]),
            "conflict": stormo.Changes(checks=[stormo.Absent(key)], acks=[job]),
        }

        def decide(entry):
            if entry:
                return seconds[second]
            self._other.put(key, 1)
            return stormo.Changes(acks=[job])

        self._client.transact_with([key], decide)

    def _act(self, job):
        """Does what the words of a job say, in its first attempt."""
        for action in job.value.split() if job.attempt == 1 else []:
            match action:
                case "raise":
                    raise TypeError("bad job")
                case "retry":
                    job.retry(TypeError("\ud800" + "long " * 20_000))
                case "postpone":
                    job.retry("later", delay=8 * 86_400)
                case "reject":
                    job.reject("no use")
                case "ack":
                    job.ack()
                case "slow":
                    time.sleep(0.2)
                case "commit" | "conflict":
                    with contextlib.suppress(stormo.Conflict):
                        self._client.transact(writes=[stormo.Increment(job.queue, min=0 if action == "commit" else 99)], acks=[job])
                case _ if action.startswith("outdated-"):
                    with contextlib.suppress(stormo.Conflict, LookupError):
                        self._decide_twice(job, action.removeprefix("outdated-"))
                case "hang":
                    kit.eventually(lambda: job.lost)

    def do_work(self, queues, **options):
        result, running = {"jobs": [], "peak": 0, "beside_alone": False}, []
        mutex, stop = threading.Lock(), threading.Event()

        def handle(job):
            with mutex:
                running.append(job.alone)
                result["jobs"].append(f"{job.value}#{job.attempt}")
                result["peak"] = max(result["peak"], len(running))
                result["beside_alone"] |= len(running) > 1 and any(running)
            if job.value == "stop slow":
                stop.set()
            kit.eventually(lambda: job.value != "meet" or result["peak"] >= options["concurrency"])
            time.sleep(0.2 if job.alone else 0)
            try:
                self._act(job)
            finally:
                running.remove(job.alone)

        handler = handle if self._shell is not kit.Blocking else lambda job: asyncio.to_thread(handle, job)
        self._client.work(queues, handler, stop=stop, **options)
        return result

    def do_consume(self, queue, **options):
        jobs = []
        for job in self._client.consume(queue, **options):
            jobs.append(f"{job.value}#{job.attempt}")
            self._act(job)
            if job.value.endswith("break"):
                break
        return jobs
