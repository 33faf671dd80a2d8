"""Checks that memory, descriptors and disk space return to their level once the data is deleted."""

import os
import re
from pathlib import Path

MEBIBYTE = 1 << 20
# Caches, the history of statistics, and pages that the allocator keeps.
MEMORY_GROWTH_BYTES_MAX = 32 * MEBIBYTE
DESCRIPTOR_GROWTH_MAX = 32
FOLDER_BYTES_MAX = {"journal": 8 * MEBIBYTE, "logs": MEBIBYTE, "runs": MEBIBYTE}
# Tombstones and stored outcomes rightly stay in the runs for a day.
REMAINS_BYTES_PER_SECOND = 5_000
# Statistics that are zero in an idle node.
GAUGES = ("backup_pins", "hints_pending", "memory_scans_bytes", "memory_values_bytes")


def memory_bytes(process):
    return int(re.search(r"RssAnon:\s+(\d+)", Path(f"/proc/{process.pid}/status").read_text())[1]) * 1024


def descriptors(process):
    return len(os.listdir(f"/proc/{process.pid}/fd"))


class Levels:
    """Takes its baseline when it is made, which is under load and before the first fault."""

    def __init__(self, cluster):
        self._cluster = cluster
        self._baseline = {server: (memory_bytes(server), descriptors(server)) for server in cluster.servers.values()}

    async def delete_data(self, client):
        status = await self._cluster.status()
        async for schedule in client.schedules():
            await client.delete_schedule(schedule["name"])
        for queue in status["queues"]:
            await client.delete_queue(queue["name"])
        for topic in status["topics"]:
            await client.delete_topic(topic["name"])
        for prefix in {entry.key[0] async for entry in client.scan()}:
            await client.delete_prefix(prefix)

    async def problems(self, load_seconds):
        await self._cluster.command("node", "compact")
        for server, (memory, count) in self._baseline.items():
            if memory_bytes(server) > memory + MEMORY_GROWTH_BYTES_MAX:
                yield f"{server.name} has grown from {memory // MEBIBYTE} to {memory_bytes(server) // MEBIBYTE} MiB"
            if descriptors(server) > count + DESCRIPTOR_GROWTH_MAX:
                yield f"{server.name} has {descriptors(server)} descriptors, and had {count}"
        for name, disk in self._cluster.disks.items():
            for folder, limit in FOLDER_BYTES_MAX.items():
                remains = REMAINS_BYTES_PER_SECOND * load_seconds if folder == "runs" else 0
                if (used := disk.used_bytes(folder)) > limit + remains:
                    yield f"{name} keeps {used / MEBIBYTE:.1f} MiB in {folder}"
        for node in await self._cluster.node_statistics():
            for gauge in GAUGES:
                if (value := node.get("stats", {}).get(gauge)) != 0:
                    yield f"{node['name']} has {gauge} {value}"

    def summary(self):
        memory = (f"{server.name} {was // MEBIBYTE} to {memory_bytes(server) // MEBIBYTE}" for server, (was, _) in self._baseline.items())
        disks = (f"{name} {(disk.used_bytes('runs') + disk.used_bytes('logs')) / MEBIBYTE:.1f}" for name, disk in self._cluster.disks.items())
        return f"MiB of memory: {', '.join(memory)}; MiB of keys and records: {', '.join(disks)}"
