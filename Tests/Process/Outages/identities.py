"""A node's tokens follow from its id, so the ids of the nodes fix the ring."""

import random
import struct

import stormo_wire as wire

CLUSTER = "stormo"


def draw_ids(nodes, seed):
    draw = random.Random(f"ring {seed}")
    return {name: draw.getrandbits(64) | 1 for name in nodes}


def write_identity(folder, name, node_id):
    """Writes the file of `NodeIdentity` for a node that has joined no cluster, and whose next start is its first."""
    names = b"".join(struct.pack("<H", len(text)) + text for text in (name.encode(), CLUSTER.encode()))
    content = struct.pack("<Q", node_id) + names + struct.pack("<?Q", False, 0)
    folder.mkdir(mode=0o700)
    (folder / "IDENTITY").write_bytes(b"STORMOID" + struct.pack("<QQ", 1, wire.xxh64(content)) + content)
