"""Keeps revocations in the cluster, so that a delayed task stays revoked when all workers have restarted.

The task still reaches a worker at its time. Celery then discards it as usual, which also tells its chord.
"""

import base64
import hashlib
import time
from contextlib import suppress
from functools import partial

from .. import Client, Denied, Put
from .._interruptions import reraise_interruption
from ._address import Address
from ._envelopes import Envelope
from ._libraries import json, worker_state
from ._parts import TTL_MAX
from ._requests import batches, broker_client, log, persist

# The seconds by which a revocation outlasts the latest time for which a task has been sent.
MARGIN = 7 * 86_400
SENT_AT = "stormo_sent_at"

# A time that the key `latest-due` is known to have reached.
_horizons: dict[Address, float] = {}


def _key(address: Address, task_id: object) -> str:
    return address.key(f"revoked/{hashlib.sha256(str(task_id).encode()).hexdigest()[:32]}")


def stamp(address: Address, client: Client, envelope: Envelope, due: float) -> None:
    """Notes when a delayed task is sent, and makes later revocations last until it is due."""
    now = envelope["properties"][SENT_AT] = time.time()
    if due > max(now + MARGIN, _horizons.get(address, 0)):
        with suppress(Denied):
            persist(lambda: client.update(address.key("latest-due"), lambda known: max(known, due + MARGIN), default=0))
        _horizons[address] = due + MARGIN


def record(address: Address, client: Client, envelope: Envelope) -> None:
    """Stores the ids in a command that revokes tasks at all workers, and ignores any other command."""
    try:
        command = json.loads(base64.b64decode(envelope["body"]))
        if command["method"] != "revoke" or command.get("destination") or command.get("pattern"):
            return
        ids = command["arguments"]["task_id"]
    except (ValueError, LookupError, TypeError) as error:
        reraise_interruption(error)
        return
    latest, now = persist(lambda: client.get(address.key("latest-due"))), time.time()
    ttl = min(max(latest.value - now if latest else 0, MARGIN) + MARGIN, TTL_MAX)
    writes = [Put(key, now, ttl=ttl) for key in {_key(address, one) for one in (ids if isinstance(ids, list) else [ids])}]
    try:
        for batch in batches(writes):
            for result in persist(partial(client.write_many, batch)):
                if result.error:
                    log.warning("Only the running workers will know of a revocation: %s", result.error)
    except Denied as error:
        log.warning("Only the running workers will know of this revocation: %s", error)


def recall(address: Address, records: list[bytes]) -> None:
    """Tells this worker which of the delayed tasks among the records are revoked. As in Celery, an id is free again after hours."""
    tasks = []
    for data in records:
        if b'"eta": "' in data:
            with suppress(ValueError, LookupError, TypeError, AttributeError, RecursionError):
                envelope = json.loads(data)
                tasks.append((str(envelope["headers"]["id"]), float(envelope["properties"].get(SENT_AT, 0))))
    entries = broker_client(address).get_many(_key(address, task_id) for task_id, _ in tasks) if tasks else {}
    for task_id, sent_at in tasks:
        if (entry := entries.get(_key(address, task_id))) and sent_at < entry.value + worker_state.REVOKE_EXPIRES:
            worker_state.revoked.add(task_id)
