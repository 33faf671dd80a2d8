"""Makes calls of every kind and holds a lock with the default lease, until SIGTERM. calls.mjs is its twin.

    calls.py NAME SECONDS-MAX URL...

It prints "running" once every kind has succeeded. It fails if a call fails or takes longer than SECONDS-MAX, if the lock ends, or if a
write is lost or repeated. TOKEN and CA come from the environment, and the package from PYTHONPATH.
"""

import concurrent.futures
import os
import signal
import sys
import threading
import time
from collections.abc import Callable

import stormo

PAUSE_SECONDS = 0.05


def require(found: object, expected: object) -> None:
    assert found == expected, f"found {found}, expected {expected}"


def make_kinds(client: stormo.Client, name: str) -> dict[str, Callable[[int], object]]:
    """Each function is called with 1, 2, 3 and so on."""
    first_offset = client.publish(f"{name}-records", 0).offset

    def take_lock(_: int) -> None:
        with client.lock(f"{name}-brief"):
            pass

    def transact(number: int) -> None:
        result = client.transact(writes=[stormo.Increment(f"{name}/txn", 1)], records=[stormo.Publish(f"{name}-audit", number)])
        require(result.writes[0].value, number)

    return {
        "put": lambda number: client.put(f"{name}/put/{number}", number),
        "get": lambda _: require(client.get(f"{name}/constant").value, "constant"),
        "increment": lambda number: require(client.increment(f"{name}/counter"), number),
        "put if absent": lambda number: client.put(f"{name}/new/{number}", number, if_absent=True),
        "publish": lambda number: require(client.publish(f"{name}-records", number).offset, first_offset + number),
        "transact": transact,
        "lock": take_lock,
    }


def repeat(call: Callable[[int], object], started: threading.Barrier, stopping: threading.Event) -> tuple[int, float]:
    """Returns the number of calls, and the seconds of the longest. The last call begins after the signal."""
    count, longest, is_last = 0, 0.0, False
    while not is_last:
        count, began, is_last = count + 1, time.monotonic(), stopping.is_set()
        try:
            call(count)
        except BaseException:
            started.abort()
            raise
        longest = max(longest, time.monotonic() - began)
        if count == 1:
            started.wait()
        time.sleep(PAUSE_SECONDS)
    return count, longest


def main(name: str, seconds_max: float, urls: list[str]) -> None:
    stopping = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stopping.set())
    with stormo.Client(urls, token=os.environ["TOKEN"], ca=os.environ.get("CA")) as client:
        for topic in ("records", "audit"):
            client.create_topic(f"{name}-{topic}", partitions=1)
        client.put(f"{name}/constant", "constant")
        kinds = make_kinds(client, name)
        started = threading.Barrier(len(kinds), lambda: print("running", flush=True))
        with client.lock(f"{name}-held") as lock, concurrent.futures.ThreadPoolExecutor(len(kinds)) as pool:
            futures = {kind: pool.submit(repeat, call, started, stopping) for kind, call in kinds.items()}
            results = {kind: future.result() for kind, future in futures.items()}
            client.transact(checks=[lock], reads=[f"{name}/constant"])
        for kind, prefix in (("put", "put"), ("put if absent", "new")):
            require(sorted(entry.value for entry in client.scan(f"{name}/{prefix}/")), [*range(1, results[kind][0] + 1)])
        for kind, topic, first in (("publish", "records", 0), ("transact", "audit", 1)):
            require([record.value for record in client.read_range(f"{name}-{topic}")], [*range(first, results[kind][0] + 1)])
    longest = max(seconds for _, seconds in results.values())
    times = ", ".join(f"{kind} {seconds:.1f}" for kind, (_, seconds) in results.items())
    print(f"{name}: {sum(count for count, _ in results.values())} calls, the longest of {longest:.1f} s ({times})")
    if longest > seconds_max:
        sys.exit(f"a call took over {seconds_max} s")


if __name__ == "__main__":
    main(sys.argv[1], float(sys.argv[2]), sys.argv[3:])
