#!/usr/bin/env python3
"""A second implementation of the Stormo protocol, written from the specification beside it: frames, messages, batches,
membership messages, hashes. Standard library only.

    stormo_wire.py decode HEX        print the frames in hexadecimal bytes as JSON
    stormo_wire.py check             decode and encode again every vector in vectors/
"""
import hashlib
import hmac
import json
import pathlib
import struct
import sys

MASK = (1 << 64) - 1


# Hashing (hashing.md) -------------------------------------------------------------------------------------------------

P1, P2, P3, P4, P5 = (
    0x9E3779B185EBCA87, 0xC2B2AE3D27D4EB4F, 0x165667B19E3779F9, 0x85EBCA77C2B2AE63, 0x27D4EB2F165667C5)


def _rotate(value, by):
    return ((value << by) | (value >> (64 - by))) & MASK


def _round(accumulator, lane):
    return _rotate((accumulator + lane * P2) & MASK, 31) * P1 & MASK


def xxh64(data, seed=0):
    at, count = 0, len(data)
    if count >= 32:
        lanes = [(seed + P1 + P2) & MASK, (seed + P2) & MASK, seed & MASK, (seed - P1) & MASK]
        while at + 32 <= count:
            for index, lane in enumerate(struct.unpack_from("<4Q", data, at)):
                lanes[index] = _round(lanes[index], lane)
            at += 32
        digest = sum(_rotate(lane, by) for lane, by in zip(lanes, (1, 7, 12, 18))) & MASK
        for lane in lanes:
            digest = ((digest ^ _round(0, lane)) * P1 + P4) & MASK
    else:
        digest = (seed + P5) & MASK
    digest = (digest + count) & MASK
    while at + 8 <= count:
        digest = (_rotate(digest ^ _round(0, struct.unpack_from("<Q", data, at)[0]), 27) * P1 + P4) & MASK
        at += 8
    if at + 4 <= count:
        digest = (_rotate(digest ^ (struct.unpack_from("<I", data, at)[0] * P1 & MASK), 23) * P2 + P3) & MASK
        at += 4
    for byte in data[at:]:
        digest = _rotate(digest ^ (byte * P5 & MASK), 11) * P1 & MASK
    digest = (digest ^ digest >> 33) * P2 & MASK
    digest = (digest ^ digest >> 29) * P3 & MASK
    return digest ^ digest >> 32


def member_tokens(member):
    return [xxh64(struct.pack("<Q", member["id"]), index) for index in range(member["virtual_nodes"])]


def replicas(layout, token):
    """The replica set of a token, as ids in order."""
    points = sorted((t, m["id"]) for m in layout["members"] for t in member_tokens(m))
    zone = {m["id"]: m["zone"] for m in layout["members"]}
    wanted = min(layout["replication_factor"], len(zone))
    start = next((i for i, p in enumerate(points) if p[0] >= token), 0)
    walk = list(dict.fromkeys(owner for _, owner in points[start:] + points[:start]))
    chosen, skipped = [], []
    for owner in walk:
        used = {zone[c] for c in chosen}
        unused_left = len(used) < len(set(zone.values()))
        (skipped if unused_left and zone[owner] in used else chosen).append(owner)
        if len(chosen) == wanted:
            break
    return (chosen + skipped)[:wanted]


def next_replicas(ring, token):
    """The replica set that a token's keys move to, as ids in order; None when they stay where they are."""
    if ring["next"] is None:
        return None
    found = replicas(ring["next"], token)
    return None if set(found) == set(replicas(ring["layout"], token)) else found


def distance(part, token):
    """How far behind the first token of a range a token lies, going up and on from the beginning."""
    return (token - part["after"] - 1) & MASK


def contains(part, token):
    return distance(part, token) <= distance(part, part["through"])


def register_hash(key, ballot):
    return xxh64(key + struct.pack("<QQ", ballot["time"], ballot["node"]))


def tree_leaves(part, count, registers):
    """The leaves of a Merkle tree over (key, accepted ballot or None)."""
    step = distance(part, part["through"]) // count
    leaves = [0] * (count if step else 1)
    for key, ballot in registers:
        token = xxh64(key)
        if ballot is not None and contains(part, token):
            place = min(distance(part, token) // step, count - 1) if step else 0
            leaves[place] ^= register_hash(key, ballot)
    return leaves


# LZ4 blocks -----------------------------------------------------------------------------------------------------------

def lz4_decompress(block, raw_count):
    out, at = bytearray(), 0

    def length(nibble):
        nonlocal at
        total = nibble
        if nibble == 15:
            while True:
                total += block[at]
                at += 1
                if block[at - 1] != 255:
                    break
        return total

    try:
        while True:
            token = block[at]
            at += 1
            literals = length(token >> 4)
            if at + literals > len(block):
                raise WireError("decompression")
            out += block[at:at + literals]
            at += literals
            if at == len(block):
                break
            offset = block[at] | block[at + 1] << 8
            at += 2
            count = length(token & 15) + 4
            if offset == 0 or offset > len(out) or len(out) + count > raw_count:
                raise WireError("decompression")
            for _ in range(count):
                out.append(out[-offset])
    except IndexError:
        raise WireError("decompression") from None
    if len(out) != raw_count:
        raise WireError("decompression")
    return bytes(out)


# Encodings (messages.md) ----------------------------------------------------------------------------------------------

class WireError(Exception):
    """Bytes that are not this protocol. `kind` is the word used in vectors/malformed.json."""

    def __init__(self, kind, detail=""):
        super().__init__(f"{kind}: {detail}" if detail else kind)
        self.kind = kind


class Reader:
    def __init__(self, data):
        self.data, self.at = data, 0

    def take(self, count):
        if len(self.data) - self.at < count:
            raise WireError("truncated", f"{count} bytes needed at {self.at}")
        self.at += count
        return self.data[self.at - count:self.at]


class Int:
    def __init__(self, code, low=0, high=MASK, values=None, zero=False):
        self.code, self.low, self.high, self.values, self.zero = "<" + code, low, high, values, zero

    def write(self, value):
        return struct.pack(self.code, value)

    def read(self, reader):
        value = struct.unpack(self.code, reader.take(struct.calcsize(self.code)))[0]
        if self.values is not None and value not in self.values:
            raise WireError("invalid", f"{value} is a number that this version does not know")
        if not self.low <= value <= self.high and not (self.zero and value == 0):
            raise WireError("invalid", f"{value} is not within {self.low} to {self.high}")
        return value


class Bool(Int):
    def __init__(self):
        super().__init__("B", 0, 1)

    def write(self, value):
        return bytes([1 if value else 0])

    def read(self, reader):
        return super().read(reader) == 1


class Bytes:
    """Bytes behind a length of the given width (None: of fixed count; "": the rest), as hexadecimal text."""

    def __init__(self, code, max, min=0):
        self.code, self.max, self.min = code, max, min

    def write(self, value):
        data = bytes.fromhex(value)
        return (struct.pack("<" + self.code, len(data)) if self.code else b"") + data

    def read(self, reader):
        if self.code:
            count = struct.unpack("<" + self.code, reader.take(struct.calcsize(self.code)))[0]
        else:
            count = self.max if self.code is None else len(reader.data) - reader.at
        if not self.min <= count <= self.max:
            raise WireError("over limit" if count > self.max else "invalid", f"{count} bytes")
        return reader.take(count).hex()


class Text:
    def __init__(self, max=255):
        self.max = max

    def write(self, value):
        data = value.encode()
        return struct.pack("<H", len(data)) + data

    def read(self, reader):
        count = struct.unpack("<H", reader.take(2))[0]
        if count > self.max:
            raise WireError("over limit", f"{count} bytes of text")
        try:
            return reader.take(count).decode()
        except UnicodeDecodeError:
            raise WireError("invalid", "not UTF-8") from None


class Opt:
    def __init__(self, inner):
        self.inner = inner

    def write(self, value):
        return b"\0" if value is None else b"\1" + self.inner.write(value)

    def read(self, reader):
        return self.inner.read(reader) if BOOL.read(reader) else None


class List:
    def __init__(self, inner, max, ascending=False):
        self.inner, self.max, self.ascending = inner, max, ascending

    def write(self, value):
        return struct.pack("<I", len(value)) + b"".join(self.inner.write(item) for item in value)

    def read(self, reader):
        count = U32.read(reader)
        if count > self.max:
            raise WireError("over limit", f"{count} elements")
        values = [self.inner.read(reader) for _ in range(count)]
        if self.ascending and any(a >= b for a, b in zip(values, values[1:])):
            raise WireError("invalid", "not in order, or one twice")
        return values


class Struct:
    """Fields one behind the other. One that is chosen `by` an earlier one has no byte of its own that says which it is."""

    def __init__(self, fields, by=None):
        self.fields, self.by = fields, by or {}

    def write(self, value):
        return b"".join(
            kind.cases[value[self.by[name]]][1].write(value[name]) if name in self.by else kind.write(value[name])
            for name, kind in self.fields.items())

    def read(self, reader):
        value = {}
        for name, kind in self.fields.items():
            value[name] = (kind.cases[value[self.by[name]]][1] if name in self.by else kind).read(reader)
        return value


class Union:
    """A byte that chooses among structures; in JSON, the structure with `kind`."""

    def __init__(self, cases):
        self.cases = cases
        self.numbers = {name: number for number, (name, _) in cases.items()}

    def write(self, value):
        number = self.numbers[value["kind"]]
        return bytes([number]) + self.cases[number][1].write(value)

    def read(self, reader):
        number = U8.read(reader)
        if number not in self.cases:
            raise WireError("invalid", f"{number} is no kind")
        name, inner = self.cases[number]
        return {"kind": name, **inner.read(reader)}


BOOL, U8, U16, U32, U64 = Bool(), Int("B"), Int("H"), Int("I"), Int("Q")
CODES = {"u8": "B", "u16": "H", "u32": "I", "u64": "Q"}


class Table:
    """Reads and writes messages as messages.json describes them."""

    def __init__(self, path):
        self.document = json.loads(path.read_text())
        self.named = {}
        self.messages = {}
        bodies = {body["name"]: body["value"] for body in self.document["bodies"]}
        for group in self.document["groups"]:
            for message in group["messages"]:
                self.messages[message["number"]] = (message["name"], self.struct(message), bodies[message["body"]])

    def type(self, name):
        """An encoding by its name: a structure, a union, an enumeration or a number with a meaning."""
        if name not in self.named:
            document = self.document
            if name in document["scalars"]:
                found = Int(CODES[document["scalars"][name]["type"]])
            elif name in document["enums"]:
                given = document["enums"][name]
                codes = [error["code"] for error in document["errors"]]
                found = Int(CODES[given["type"]], values=set(codes if "from" in given else given["values"].values()))
            elif name in document["structs"]:
                found = self.struct(document["structs"][name])
            else:
                found = Union({case["number"]: (case["name"], self.struct(case)) for case in document["unions"][name]["cases"]})
            self.named[name] = found
        return self.named[name]

    def struct(self, given):
        fields = given.get("fields", [])
        return Struct(
            {field["name"]: self.field(field) for field in fields},
            {field["name"]: field["by"] for field in fields if "by" in field})

    def field(self, given):
        name = given["type"]
        if name in CODES:
            kind = Int(CODES[name], given.get("min", 0), given.get("max", MASK), zero=given.get("zero", False))
        elif name in ("bytes", "rest", "bytes32"):
            count = given.get("count", 0)
            kind = Bytes({"bytes": None, "rest": "", "bytes32": "I"}[name], count or given["max"], count)
        else:
            fixed = {"bool": BOOL, "text": Text(given.get("max", 255)), "key": Bytes("H", 512, 1), "prefix": Bytes("H", 512)}
            kind = fixed[name] if name in fixed else self.type(name)
        if "list" in given:
            return List(kind, given["list"], given.get("ascending", False))
        return Opt(kind) if given.get("optional") else kind


TABLE = Table(pathlib.Path(__file__).parent / "messages.json")
# Number: name, body, greatest body.
MESSAGES = TABLE.messages
NUMBERS = {name: number for number, (name, _, _) in MESSAGES.items()}
VALUE, BATCH = Bytes("I", 1 << 20), TABLE.type("batch")

ANSWER, COMPRESSED, TRACED, BOUNDED = 1, 2, 4, 16
TRACE = struct.Struct("<QQQB")


# Frames (frame.md) ----------------------------------------------------------------------------------------------------

def encode_body(name, value):
    return MESSAGES[NUMBERS[name]][1].write(value)


def encode_frame(name, value, request_id=0, flags=0, time=0, epoch=0, trace=None, compress=None):
    """A frame's bytes. `trace` is (high, low, span, flags); `compress`, given, makes an LZ4 block of the body."""
    body = encode_body(name, value)
    raw_count = len(body)
    if compress:
        body, flags = compress(body), flags | COMPRESSED
    if trace:
        body, flags = TRACE.pack(*trace) + body, flags | TRACED
    rest = struct.pack("<HBBIQII", NUMBERS[name], flags, 0, request_id, time, epoch, raw_count) + body
    return struct.pack("<II", len(rest) + 4, xxh64(rest) & 0xFFFFFFFF) + rest


def decode_frame(data):
    """The frame at the front of `data`, as (header, name, value, bytes taken); None when it is not whole yet."""
    if len(data) < 32:
        return None
    length, checksum, number, flags, reserved, request_id, time, epoch, raw_count = struct.unpack_from("<IIHBBIQII", data)
    start = 32 + (TRACE.size if flags & TRACED else 0)
    count = length + 4 - start
    if count < 0 or reserved or flags & ~(ANSWER | COMPRESSED | TRACED | BOUNDED):
        raise WireError("invalid", "the header is none of this protocol")
    if number not in MESSAGES:
        raise WireError("unknown type", str(number))
    name, body_type, body_max = MESSAGES[number]
    if count > body_max or raw_count > body_max:
        raise WireError("over limit", f"body of {name}")
    if not flags & COMPRESSED and raw_count != count:
        raise WireError("invalid", "raw length")
    if len(data) < length + 4:
        return None
    if xxh64(data[8:length + 4]) & 0xFFFFFFFF != checksum:
        raise WireError("checksum")
    body = data[start:length + 4]
    if flags & COMPRESSED:
        body = lz4_decompress(body, raw_count)
    reader = Reader(body)
    value = body_type.read(reader)
    if reader.at != len(body):
        raise WireError("trailing")
    header = {"type": number, "flags": flags, "request_id": request_id, "time": time, "epoch": epoch}
    if flags & TRACED:
        header["trace"] = list(TRACE.unpack_from(data, 32))
    return header, name, value, length + 4


# Batches (batches.md) -------------------------------------------------------------------------------------------------

RECORD_HEADER = TABLE.type("recordHeader")


def encode_record(record):
    key = record["key"]
    key = b"\xff\xff\xff\xff" if key is None else struct.pack("<I", len(key) // 2) + bytes.fromhex(key)
    headers = b"".join(RECORD_HEADER.write(header) for header in record["headers"])
    return (struct.pack("<Q", record["timestamp_ms"]) + key + VALUE.write(record["value"])
            + struct.pack("<H", len(record["headers"])) + headers)


def decode_record(reader):
    timestamp, key = U64.read(reader), U32.read(reader)
    key = None if key == 0xFFFFFFFF else reader.take(key).hex()
    value = VALUE.read(reader)
    count = U16.read(reader)
    if count > 64:
        raise WireError("over limit", "headers of a record")
    return {"timestamp_ms": timestamp, "key": key, "value": value, "headers": [RECORD_HEADER.read(reader) for _ in range(count)]}


def batch_checksum(batch):
    fixed = struct.pack(
        "<QQIQBI", batch["producer_id"], batch["sequence"], batch["count"], batch["timestamp_ms_max"], batch["codec"],
        batch["raw_count"])
    return xxh64(bytes.fromhex(batch["payload"]), xxh64(fixed)) & 0xFFFFFFFF


def make_batch(records, producer_id=0, sequence=0, base_offset=0, epoch=0, appended_ms=0, compress=None, places=None, count=None):
    """`places` makes a sparse batch of `count` offsets, with the records at these places of it."""
    raw = b"".join((U32.write(places[index]) if places is not None else b"") + encode_record(record)
                   for index, record in enumerate(records))
    payload = compress(raw) if compress else raw
    batch = {
        "base_offset": base_offset, "epoch": epoch, "appended_ms": appended_ms, "checksum": 0, "producer_id": producer_id, "sequence": sequence,
        "count": count or len(records), "timestamp_ms_max": max((record["timestamp_ms"] for record in records), default=0),
        "codec": (1 if compress else 0) | (2 if places is not None else 0), "raw_count": len(raw), "payload": payload.hex()}
    batch["checksum"] = batch_checksum(batch)
    return batch


def batch_entries(batch):
    """The records of a batch with their offsets."""
    if batch_checksum(batch) != batch["checksum"]:
        raise WireError("checksum")
    payload = bytes.fromhex(batch["payload"])
    raw = lz4_decompress(payload, batch["raw_count"]) if batch["codec"] & 1 else payload
    reader, entries, place = Reader(raw), [], 0
    while reader.at < len(raw) if batch["codec"] & 2 else place < batch["count"]:
        if batch["codec"] & 2:
            after, place = place, U32.read(reader)
            if not after <= place < batch["count"]:
                raise WireError("invalid", f"place {place}")
        entries.append((batch["base_offset"] + place, decode_record(reader)))
        place += 1
    if reader.at != len(raw) or len(raw) != batch["raw_count"]:
        raise WireError("trailing")
    return entries


def batch_records(batch):
    return [record for _, record in batch_entries(batch)]


# Membership messages (membership.md) ----------------------------------------------------------------------------------

MEMBERSHIP = TABLE.type("membershipMessage")


def encode_membership(message):
    return MEMBERSHIP.write(message)


def decode_membership(data):
    reader = Reader(data)
    message = MEMBERSHIP.read(reader)
    if reader.at != len(data):
        raise WireError("trailing")
    return message


# Handshake (handshake.md) ---------------------------------------------------------------------------------------------

def proof(secret, label, hello_body, challenge_body):
    return hmac.new(secret, label.encode() + hello_body + challenge_body, hashlib.sha256).digest()


# Commands -------------------------------------------------------------------------------------------------------------

def check(folder):
    """Every vector decodes to its values, and its values encode to it. Returns how many there were."""
    count = 0

    def load(name):
        return json.loads((folder / name).read_text())["vectors"]

    def expect(condition, vector):
        nonlocal count
        count += 1
        if not condition:
            raise SystemExit(f"vector does not hold: {json.dumps(vector)[:500]}")

    for vector in load("frames.json") + load("generated.json"):
        data = bytes.fromhex(vector["hex"])
        header, name, value, taken = decode_frame(data)
        expect((header, name, value, taken) == (vector["header"], vector["message"], vector["value"], len(data)), vector)
        if not header["flags"] & COMPRESSED:
            expect(encode_frame(name, value, **{k: v for k, v in header.items() if k != "type"}) == data, vector)
        if name == "gossip":
            decode_membership(bytes.fromhex(value["bytes"]))
    for vector in load("malformed.json"):
        try:
            found = "incomplete" if decode_frame(bytes.fromhex(vector["hex"])) is None else "none"
        except WireError as error:
            found = error.kind
        expect(found == vector["error"], vector)
    for vector in load("batches.json"):
        batch = BATCH.read(Reader(bytes.fromhex(vector["hex"])))
        entries = batch_entries(batch)
        expect(batch == vector["batch"] and [record for _, record in entries] == vector["records"], vector)
        expect([offset for offset, _ in entries] == vector["offsets"], vector)
    for vector in load("membership.json"):
        message = decode_membership(bytes.fromhex(vector["hex"]))
        expect(message == vector["value"] and encode_membership(message).hex() == vector["hex"], vector)
    for vector in load("xxh64.json"):
        expect(xxh64(bytes.fromhex(vector["input"]), vector["seed"]) == int(vector["digest"], 16), vector)
    for vector in load("lz4.json"):
        expect(lz4_decompress(bytes.fromhex(vector["block"]), vector["raw_count"]).hex() == vector["raw"], vector)
    for vector in load("rings.json"):
        for case in vector["replicas"]:
            token = int(case["token"], 16)
            expect(replicas(vector["ring"]["layout"], token) == case["nodes"], vector)
            expect(next_replicas(vector["ring"], token) == case["next"], vector)
    for vector in load("trees.json"):
        registers = [(bytes.fromhex(register["key"]), register["accepted"]) for register in vector["registers"]]
        expect(tree_leaves(vector["range"], vector["leaves"], registers) == vector["tree"], vector)
    for vector in load("partitions.json"):
        expect(xxh64(bytes.fromhex(vector["key"])) % vector["partitions"] == vector["partition"], vector)
    for vector in load("handshake.json"):
        bodies = bytes.fromhex(vector["hello"]), bytes.fromhex(vector["challenge"])
        for side in ("connector", "listener"):
            made = proof(vector["secret"].encode(), f"stormo/1 {side}", *bodies).hex()
            expect(made == vector[side], vector)
    return count


def main(arguments):
    if arguments[:1] == ["check"]:
        print(check(pathlib.Path(__file__).parent / "vectors"), "checks hold")
    elif arguments[:1] == ["decode"] and len(arguments) == 2:
        data = bytes.fromhex(arguments[1])
        while data:
            frame = decode_frame(data)
            if frame is None:
                raise SystemExit(f"{len(data)} bytes are left: no whole frame")
            header, name, value, taken = frame
            print(json.dumps({"header": header, "message": name, "value": value}, indent=2, ensure_ascii=False))
            data = data[taken:]
    else:
        raise SystemExit(__doc__)


if __name__ == "__main__":
    main(sys.argv[1:])
