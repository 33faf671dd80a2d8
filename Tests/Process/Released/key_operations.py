"""Applies every key operation, in a seeded order, to every kind of key that the applications write.

    key_operations.py PROGRAM [SEED]

A key is either stored, and every operation agrees with one model of it, or computed: then every write and transaction gets 409
`computed_key`, and `GET` keeps its answer.
"""

import json
import random
import re
import sys
import tempfile
import time
import urllib.parse
import urllib.request
from pathlib import Path

import fourth_release_data
import later_data
import third_release_data
from programs import WAIT_SECONDS, Programs, eventually, free_port
from stored_data import ADMIN_TOKEN, read_keys, reading
from write_fixture import write_energy, write_fleet

# Its history is not kept, so its newest reading shares a document with those of other floors.
FAR_FLOOR = 5000
ROUNDS = 3
# With the floors' indexes, these are computed. Scans, watches and commands do not see them.
COMPUTED = {"drones_index", "deliveries_index", f"energy:p{FAR_FLOOR}:latest"}


class Subject:
    """One key, and its version as the model has it; None while it is absent. Writes store its first value, which is valid for it."""

    def __init__(self, programs, gateway, seeds, name):
        self.programs, self.gateway, self.seeds, self.name = programs, gateway, seeds, name
        self.path = "/kv/" + urllib.parse.quote(name)
        first = gateway.get(self.path)
        self.value, self.version = first["value"], first["version"]
        self.is_computed = name in COMPUTED or name.endswith(":index")
        self.outdated = gateway.call("PUT", "/kv/unrelated", {"value": 1})["version"]

    def require_seen(self, entry):
        """`entry` is what a read has found, or None."""
        found = entry and (entry["value"], entry["version"])
        assert found == (self.version and (self.value, self.version)), f"found {str(found)[:200]}, expected version {self.version}"

    def send(self, method, path, body, expected, headers=None):
        """Returns the response to a request that a computed key refuses, or None unless it has succeeded."""
        status, response = self.gateway.attempt(method, path, body, headers=headers)
        if self.is_computed:
            assert (status, response and response.get("code")) == (409, "computed_key"), (status, response)
            return None
        assert status == expected, f"expected {expected}, got {status} {response}"
        return response or {} if status < 300 else None

    def record(self, response, entries=None):
        if response is not None:
            self.version = (response[entries][0] if entries else response).get("version")

    def get(self):
        status, entry = self.gateway.attempt("GET", self.path)
        assert status in (200, 404), (status, entry)
        self.require_seen(entry if status == 200 else None)

    def batch_read(self):
        [entry] = self.gateway.call("POST", "/kv/batch/read", {"keys": [self.name]})["results"]
        self.require_seen(entry if entry["status"] == 200 else None)

    def scan(self):
        items = self.gateway.call("GET", f"/kv?limit=1&prefix={urllib.parse.quote(self.name)}")["items"]
        if not self.is_computed:
            self.require_seen(next((item for item in items if item["key"] == self.name), None))

    def command(self):
        result = self.programs.attempt("kv", "get", self.name, "--seeds", self.seeds)
        if not self.is_computed:
            assert (json.loads(result.stdout) if result.returncode == 0 else None) == (self.version and self.value), result

    def transaction_read(self):
        if response := self.send("POST", "/txn", {"reads": [self.name]}, 200):
            self.require_seen(response["reads"][0] if response["reads"][0].get("version") else None)

    def put(self):
        self.record(self.send("PUT", self.path, {"value": self.value}, 200))

    def watched_put(self):
        request = urllib.request.Request(
            f"http://127.0.0.1:{self.gateway.port}/watch?prefix={urllib.parse.quote(self.name)}", headers={"Authorization": f"Bearer {ADMIN_TOKEN}"}
        )
        with self.gateway.opener.open(request, timeout=WAIT_SECONDS) as stream:
            self.put()
            assert self.is_computed or any(self.version.encode() in line for line in stream if line.startswith(b"data:"))

    def put_if_absent(self):
        self.record(self.send("PUT", self.path, {"value": self.value}, 412 if self.version else 200, {"If-None-Match": "*"}))

    def put_if_unchanged(self):
        condition = {"If-Match": f'"{self.version or self.outdated}"'}
        self.record(self.send("PUT", self.path, {"value": self.value}, 200 if self.version else 412, condition))

    def put_if_outdated(self):
        self.send("PUT", self.path, {"value": self.value}, 412, {"If-Match": f'"{self.outdated}"'})

    def compare_and_set(self):
        body = {"key": self.name, "old": self.value if self.version else None, "new": self.value}
        self.record(self.send("POST", "/kv/cas", body, 200))

    def touch(self):
        self.record(self.send("POST", "/kv/touch", {"key": self.name, "ttl": 3600}, 200 if self.version else 404))

    def increment(self):
        if self.version and not isinstance(self.value, int):
            self.send("POST", "/kv/increment", {"key": self.name}, 422 if self.name == "zones_config" else 409)

    def batch_write(self):
        self.record(self.send("POST", "/kv/batch/write", {"writes": [{"key": self.name, "value": self.value}]}, 200), "results")

    def transaction_write(self):
        self.record(self.send("POST", "/txn", {"writes": [{"key": self.name, "value": self.value}]}, 200), "writes")

    def delete(self):
        self.record(self.send("DELETE", self.path, None, 204))


READS = [Subject.get, Subject.batch_read, Subject.scan, Subject.transaction_read]
WRITES = [
    Subject.put,
    Subject.put_if_absent,
    Subject.put_if_unchanged,
    Subject.put_if_outdated,
    Subject.compare_and_set,
    Subject.touch,
    Subject.increment,
    Subject.batch_write,
    Subject.transaction_write,
    Subject.delete,
]


def write_application_data(programs, gateway, seeds):
    agents = ("dispatcher", "ingestor", "detector")
    for agent in agents:
        programs.start(agent, "agent", agent, "--name", agent, "--seeds", seeds, STORMO_ENERGY_KEPT_FLOORS="1-100")
    write_fleet(gateway)
    write_energy(gateway)
    later_data.write_building(programs, gateway, seeds)
    third_release_data.write_building(gateway)
    gateway.call("PUT", "/fleet/wind", {"speed": 4, "from": 270})
    fourth_release_data.write_meters(programs, gateway, seeds)
    gateway.call("POST", "/readings", reading(FAR_FLOOR, time.time(), 1, 1))
    gateway.get(f"/kv/energy:p{FAR_FLOOR}:latest")
    programs.stop(*agents)


def choose_keys(gateway, draw):
    """Returns one key of each kind. The names come from a scan, and from the indexes, which list keys that a scan might lack."""
    names = {*read_keys(gateway), *COMPUTED}
    for floor in (1, later_data.IMPORTED_FLOOR, fourth_release_data.FILE_FLOOR):
        index = f"energy:p{floor}:index"
        names |= {index, *(f"energy:p{floor}:{moment}" for moment in gateway.get(f"/kv/{index}")["value"])}
    kinds = {}
    for name in sorted(names):
        floor, rest = re.fullmatch(r"(energy:p\d+:)?(.*)", name).groups("")
        kinds.setdefault(floor + re.sub(r"[^:/]*\d[^:/]*", "#", rest), []).append(name)
    return [draw.choice(same) for same in kinds.values()]


def main(binary, seed):
    draw = random.Random(seed)
    with tempfile.TemporaryDirectory() as folder, Programs(binary, Path(folder)) as programs:
        seeds = f"127.0.0.1:{free_port()}"
        programs.start("n1", "node", "--name", "n1", "--listen", seeds, "--seeds", seeds, "--bootstrap-expect", "1", "--data", "n1")
        gateway = programs.start_gateway(seeds, ADMIN_TOKEN)
        eventually("the gateway is ready", lambda: gateway.get("/ready"))
        write_application_data(programs, gateway, seeds)
        # An index follows the keys that it lists, so it comes before they change.
        names = sorted(choose_keys(gateway, draw), key=lambda name: not (name in COMPUTED or name.endswith(":index")))
        for name in names:
            subject = Subject(programs, gateway, seeds, name)
            writes = [write for _ in range(ROUNDS) for write in draw.sample(WRITES, len(WRITES))]
            steps = [step for write in writes for step in (write, draw.choice(READS))]
            for step in (*READS, Subject.command, *steps, Subject.watched_put, *READS):
                try:
                    step(subject)
                except AssertionError as error:
                    raise AssertionError(f"seed {seed}, {step.__name__} of {name}: {error}") from None
        print(f"{len(names)} kinds of keys are either stored or computed")


if __name__ == "__main__":
    if len(sys.argv) not in (2, 3):
        sys.exit(__doc__)
    main(sys.argv[1], int(sys.argv[2]) if len(sys.argv) == 3 else 1)
