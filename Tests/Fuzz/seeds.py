"""Writes the first inputs of each fuzz target: python3 seeds.py FOLDER.

They come from the protocol's vectors and the sample data, or are generated here.
"""

import json
import struct
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
VECTORS = ROOT / "proto-spec/vectors"
SAMPLES = ROOT / "deploy/sample-data"


def vectors(*names: str) -> list[bytes]:
    files = (json.loads((VECTORS / f"{name}.json").read_text()) for name in names)
    return [bytes.fromhex(vector["hex"]) for file in files for vector in file["vectors"]]


def frames() -> Iterator[bytes]:
    yield from vectors("frames", "generated", "malformed")


def messages() -> Iterator[bytes]:
    compressed, traced = 2, 4
    for frame in vectors("frames", "generated"):
        if not frame[10] & compressed:
            yield frame[8:10] + frame[57 if frame[10] & traced else 32 :]
    for gossip in vectors("membership"):
        yield bytes(2) + gossip


def batches() -> Iterator[bytes]:
    yield from vectors("batches")


def packets(payloads: list[bytes], ipv6: bool) -> Iterator[bytes]:
    """Yields the Ethernet packets of one direction of a TCP connection, beginning with its SYN."""
    sequence = 0
    for payload in [b"", *payloads]:
        tcp = struct.pack(">HHIIBB6x", 5000, 7400, sequence, 0, 0x50, 0x18 if payload else 0x02) + payload
        sequence += len(payload) or 1
        if ipv6:
            yield struct.pack(">12xHB3xHBB15xB15xB", 0x86DD, 0x60, len(tcp), 6, 64, 1, 2) + tcp
        else:
            yield struct.pack(">12xHBxH4xBB2xII", 0x0800, 0x45, 20 + len(tcp), 64, 6, 0x7F000001, 0x7F000002) + tcp


def pcapng_block(order: str, kind: int, body: bytes) -> bytes:
    body += bytes(-len(body) % 4)
    length = struct.pack(order + "I", len(body) + 12)
    return struct.pack(order + "I", kind) + length + body + length


def captures() -> Iterator[bytes]:
    some = vectors("frames")[:3]
    yield b"".join(some)
    yield some[0].hex(" ").encode()
    tls = [bytes([kind, 3, 3, 0, 40]) + bytes(40) for kind in (22, 23, 23)]
    for payloads in (some, tls):
        for order, ipv6 in (("<", False), (">", True)):
            pcap = struct.pack(order + "IHH8xII", 0xA1B2C3D4, 2, 4, 65535, 1)
            pcapng = pcapng_block(order, 0x0A0D0D0A, struct.pack(order + "IHHq", 0x1A2B3C4D, 1, 0, -1))
            pcapng += pcapng_block(order, 1, struct.pack(order + "H2xIHHB3xHHq4x", 1, 65535, 9, 1, 9, 14, 8, 0))
            for time, packet in enumerate(packets(payloads, ipv6)):
                size = len(packet)
                pcap += struct.pack(order + "4I", time, 0, size, size) + packet
                pcapng += pcapng_block(order, 6, struct.pack(order + "5I", 0, 1, time, size, size) + packet)
            yield pcap
            yield pcapng


def json_texts() -> Iterator[bytes]:
    yield (SAMPLES / "thresholds.json").read_bytes()
    for vector in json.loads((VECTORS / "frames.json").read_text())["vectors"][:20]:
        yield json.dumps(vector["value"]).encode()
    yield json.dumps({"a": [None, True, -0.5, 1e300, "\u00e8\U0001f681\n\\"], "b": float("nan")}).encode()
    yield json.dumps({str(number): number for number in range(60)}).encode()


def tables() -> Iterator[bytes]:
    texts = ["\n".join((SAMPLES / name).read_text().splitlines()[:4]) for name in ("meter.csv", "orders.csv")]
    texts.append('Title\r\na;b\r\n"x\r\n""y""\u2026";1.234,5\r\nz;12 345\r\n')
    for text in texts:
        for encoding in ("utf-8", "utf-8-sig", "utf-16", "cp1252"):
            yield text.encode(encoding)


def zones() -> Iterator[bytes]:
    def header(changes: int, types: int) -> bytes:
        return b"TZif2" + struct.pack(">15x6I", 0, 0, 0, changes, types, 1)

    for rule in ("", "UTC0", "CET-1CEST,M3.5.0,M10.5.0/3", "<+1030>-10:30<+11>-11,M10.1.0/-1:30:15,M4.1.0"):
        version1 = header(0, 1) + bytes(7)
        version2 = header(2, 2) + struct.pack(">2q2BiBBiBBx", 0, 10**9, 1, 0, 3600, 0, 0, 7200, 1, 0)
        yield version1 + version2 + f"\n{rule}\n".encode()


TARGETS: dict[str, Callable[[], Iterator[bytes]]] = {
    "frames": frames,
    "messages": messages,
    "batches": batches,
    "captures": captures,
    "json": json_texts,
    "csv": tables,
    "zones": zones,
}


def main() -> None:
    for target, seeds in TARGETS.items():
        folder = Path(sys.argv[1]) / target
        folder.mkdir(parents=True, exist_ok=True)
        for number, seed in enumerate(seeds()):
            (folder / f"seed-{number}").write_bytes(seed)


if __name__ == "__main__":
    main()
