"""Distant sites on one machine. Each is a network namespace, and a process carries the packets between them, so no netem is needed."""

import contextlib
import fcntl
import heapq
import itertools
import multiprocessing
import os
import select
import struct
import subprocess
import time

ADDRESSES = ("10.77.0.1", "10.77.0.2", "10.77.0.3")
TUNSETIFF = 0x400454CA
# IFF_TUN and IFF_NO_PI: bare IP packets.
TUN_FLAGS = 0x1001


def _open_device(name):
    descriptor = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(descriptor, TUNSETIFF, struct.pack("16sH", name.encode(), TUN_FLAGS))
    return descriptor


def _carry(devices, delays):
    """`delays` has the one-way seconds for each set of two sites."""
    # On a busy machine, the wait for a CPU would add to every round trip.
    os.nice(-20)
    under_way, numbers = [], itertools.count()
    while True:
        timeout = max(0, under_way[0][0] - time.monotonic()) if under_way else None
        for device in select.select(devices, [], [], timeout)[0]:
            packet = os.read(device, 1 << 16)
            # The last byte of an IPv4 packet's destination names the site.
            target = packet[19] - 1
            if packet[0] >> 4 == 4 and (delay := delays.get(frozenset((devices.index(device), target)))) is not None:
                heapq.heappush(under_way, (time.monotonic() + delay, next(numbers), target, packet))
        while under_way and under_way[0][0] <= time.monotonic():
            *_, target, packet = heapq.heappop(under_way)
            os.write(devices[target], packet)


@contextlib.contextmanager
def connected(round_trips_ms):
    """Takes the round trips between the sites 0 and 1, 0 and 2, and 1 and 2. Yields for each site the words that run a command there.

    The caller's network namespace becomes site 0, so it must be one of its own."""
    if len(subprocess.check_output(["ip", "-o", "link", "show", "up"]).splitlines()) > 1:
        raise SystemExit("this needs a network namespace of its own: run it as root under `unshare --net`")
    with contextlib.ExitStack() as stack:
        devices, prefixes = [], []
        for site, address in enumerate(ADDRESSES):
            name, prefix = f"site{site}", []
            devices.append(_open_device(name))
            stack.callback(os.close, devices[-1])
            if site:
                command = ["unshare", "--net", "sh", "-c", "echo; exec cat"]
                holder = stack.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE))
                holder.stdout.readline()
                subprocess.run(["ip", "link", "set", name, "netns", str(holder.pid)], check=True)
                prefix = ["nsenter", "--net", "--target", str(holder.pid)]
            set_up = f"ip link set lo up; ip address add {address}/24 dev {name}; ip link set {name} mtu 9000 up"
            subprocess.run([*prefix, "sh", "-ec", set_up], check=True)
            prefixes.append(prefix)
        pairs = map(frozenset, itertools.combinations(range(len(ADDRESSES)), 2))
        delays = {pair: ms / 2_000 for pair, ms in zip(pairs, round_trips_ms, strict=True)}
        carrier = multiprocessing.get_context("fork").Process(target=_carry, args=(devices, delays), daemon=True)
        carrier.start()
        stack.callback(carrier.kill)
        yield prefixes
