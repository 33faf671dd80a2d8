"""Values for other systems, of the kind that `stormo bench` writes (Sources/Stormo/Bench/BenchValues.swift)."""

import functools
import itertools
import random

# `#` is a random digit, and `%` a random digit other than zero.
MEMBERS = [("id", '"############"'), ("time", "17########"), ("kwh", "%####.###"), ("kw", "%.###"),
           ("state", '"ok"'), ("volt", "2##.#"), ("amp", "%#.##"), ("floor", "%#")]
# A value repeats after this many bytes, far beyond any block, frame or compression window.
POOL_BYTES = 16 << 20


def pattern(size):
    text, end = "{", '"note":"%s"}'
    for index, (name, value) in enumerate(itertools.cycle(MEMBERS)):
        member = f'"{name}{index // len(MEMBERS) or ""}":{value},'
        if len(text) + len(member) + len(end % "#") > size:
            break
        text += member
    return (text + end % ("#" * (size - len(text) - len(end % "")))).encode()


@functools.cache
def endless_values(size):
    """Returns the one iterator over JSON objects of exactly `size` bytes. They are generated now, so that a run does not pay for them."""
    text = pattern(size) * (POOL_BYTES // size)
    base = text.translate(bytes.maketrans(b"#%", b"01"))
    mask = text.translate(bytes({"#": 0xFF, "%": 0x07}.get(chr(byte), 0) for byte in range(256)))
    digits = random.randbytes(len(text)).translate(bytes((byte & 15) * 10 >> 4 for byte in range(256)))
    pool = (int.from_bytes(base, "big") + (int.from_bytes(digits, "big") & int.from_bytes(mask, "big"))).to_bytes(len(text), "big")
    return itertools.cycle([pool[start : start + size] for start in range(0, len(pool), size)])
