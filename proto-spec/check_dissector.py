#!/usr/bin/env python3
"""Holds the Wireshark dissector against `stormo wire decode`: every field of every frame of a capture, with its place, its bytes
and its value.

    python3 check_dissector.py capture.pcapng [path of stormo]

Without arguments, it checks that the dissector marks damaged frames, and only those.
"""
import json
import pathlib
import struct
import subprocess
import sys
import xml.etree.ElementTree as xml

import stormo_wire as wire

DISSECTOR = pathlib.Path(__file__).parent / "stormo.lua"


def decoded(capture, stormo):
    """For each frame, its leaves as (filter, place, length, value)."""
    process = subprocess.Popen([stormo, "wire", "decode", capture, "-o", "jsonl"], stdout=subprocess.PIPE, text=True)
    for line in process.stdout:
        frame = json.loads(line)
        fields = []
        for field in frame["fields"]:
            if field["length"] == 0 or ("value" not in field and "hex" not in field) or field.get("value", 0) is None and "hex" not in field:
                continue
            value = field["hex"] if "hex" in field else field["value"]
            fields.append((field["filter"], field["in"] != "frame", field["offset"], field["length"], str(int(value)) if isinstance(value, (bool, int)) else value))
        yield frame["message"], fields
    process.wait()


def dissected(capture):
    """The same by Wireshark."""
    command = ["tshark", "-X", f"lua_script:{DISSECTOR}", "-r", capture, "-Y", "stormo", "-T", "pdml"]
    process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
    for _, element in xml.iterparse(process.stdout):
        if element.tag != "packet":
            continue
        for frame in element.findall("proto[@name='stormo']"):
            first = frame.find("field[@name='stormo.length']")
            if first is None:
                continue
            base, fields = int(first.get("pos")), []
            for field in frame.iter("field"):
                name, size = field.get("name"), int(field.get("size") or 0)
                if not name.startswith("stormo.") or size == 0 or name in ("stormo.request_in", "stormo.answer_in", "stormo.latency"):
                    continue
                fields.append((name, int(field.get("pos")), size, field.get("show"), field.get("value")))
            yield base, fields
        element.clear()
    process.wait()


def same(ours, theirs, base):
    name, is_inner, offset, length, value = ours
    other, position, size, show, raw = theirs
    if name != other or length != size or (offset if is_inner else offset + base) != position:
        return False
    if show is None or raw is None:
        return False
    if raw == value or show == value:
        return True
    try:
        return int(show, 0) == int(value)
    except ValueError:
        return show.replace(":", "") == value


def pcap(frames):
    """A capture of one connection, with one packet for each frame."""
    data, sequence = struct.pack("<IHHQII", 0xA1B2C3D4, 2, 4, 0, 262_144, 101), 1
    for frame in frames:
        size = 40 + len(frame)
        ip = struct.pack(">BBHIBBH4B4B", 0x45, 0, size, 0, 64, 6, 0, 10, 0, 0, 1, 10, 0, 0, 2)
        tcp = struct.pack(">HHIIBBHI", 50_000, 7_400, sequence, 1, 0x50, 0x18, 0xFFFF, 0)
        data += struct.pack("<QII", 0, size, size) + ip + tcp + frame
        sequence += len(frame)
    return data


def check_checksums():
    """Every second frame has a flipped bit. The lengths reach each branch of XXH64."""
    frames = []
    for length in range(80):
        frame = wire.encode_frame("readRequest", {"key": "6b" * (1 + length), "consistency": 1}, time=2**63 + length)
        frames += [frame, frame[:16] + bytes([frame[16] ^ 1]) + frame[17:]]
    frames.append(wire.encode_frame("ping", {}))
    command = ["tshark", "-X", f"lua_script:{DISSECTOR}", "-r", "-", "-Y", "stormo", "-T", "fields", "-e", "_ws.col.Info", "-e", "_ws.expert.message"]
    lines = subprocess.run(command, input=pcap(frames), capture_output=True, check=True).stdout.decode().splitlines()
    marked = [index for index, line in enumerate(lines) if "[bad checksum]" in line and "should be" in line]
    print(f"{len(lines)} of {len(frames)} frames dissected, {len(marked)} marked as damaged")
    raise SystemExit(0 if len(lines) == len(frames) and marked == list(range(1, len(frames), 2)) else 1)


def main(capture, stormo="stormo"):
    frames = fields = differences = 0
    messages = set()
    theirs = dissected(capture)
    for message, ours in decoded(capture, stormo):
        base, found = next(theirs, (0, []))
        frames += 1
        messages.add(message)
        if frames % 1_000 == 0 and sys.stderr.isatty():
            print(f"\r{frames:,} frames", end="", file=sys.stderr, flush=True)
        for index in range(max(len(ours), len(found))):
            fields += 1
            a, b = ours[index] if index < len(ours) else None, found[index] if index < len(found) else None
            if a is None or b is None or not same(a, b, base):
                differences += 1
                if differences <= 10:
                    print(f"frame {frames}, {message}: decode has {a}, the dissector {b}", file=sys.stderr)
                break
    if next(theirs, None) is not None:
        differences += 1
        print("the dissector has found more frames", file=sys.stderr)
    print(f"{frames} frames of {len(messages)} messages, {fields} fields compared, {differences} differences")
    raise SystemExit(1 if differences or not frames else 0)


if __name__ == "__main__":
    if len(sys.argv) == 1:
        check_checksums()
    main(*sys.argv[1:])
