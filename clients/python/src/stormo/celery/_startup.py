"""Makes Celery know Stormo, and stops a worker whose settings cannot work before it takes a task."""

import atexit
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from typing import Any

from .. import Denied, StormoError, Unavailable
from . import _events, _hooks, _leases
from ._address import Address, parse_urls
from ._backend import Backend
from ._libraries import BACKEND_ALIASES, TRANSPORT_ALIASES, Gossip, Mingle, signals
from ._requests import OUTAGES, TIMEOUT, broker_client, client_of, is_disk_full, log, repeat
from ._sweeper import Sweeper
from ._transport import TLSTransport, Transport
from ._worker import this_worker

# The seconds for which a starting worker tries to reach a gateway.
START_TIMEOUT = 10.0
PROBE_TTL = 60


def register() -> None:
    """kombu has no entry point for transports, and Celery lists those that can carry its workers' greetings and heartbeats."""
    for transport in (Transport, TLSTransport):
        TRANSPORT_ALIASES[transport.scheme] = f"{transport.__module__}:{transport.__name__}"
        BACKEND_ALIASES[transport.scheme] = "stormo.celery:Backend"
    for step in (Mingle, Gossip):
        step.compatible_transports = {*step.compatible_transports, Transport.driver_type}
    signals.worker_init.connect(_check_worker)
    signals.worker_ready.connect(_start_sweeper)
    signals.worker_process_shutdown.connect(_events.flush_all)
    atexit.register(_events.flush_all)
    atexit.register(_leases.return_all)
    _hooks.install()


def _start_sweeper(sender: Any, **_: Any) -> None:
    if not isinstance(transport := sender.connection.transport, Transport):
        return
    sweeper, stop = Sweeper(transport.topology), threading.Event()
    signals.worker_shutdown.connect(lambda **_: stop.set(), sender=sender.controller, weak=False)

    def sweep_later() -> None:
        if not stop.wait(sweeper.interval):
            sweeper.sweep()

    repeat("sweep of unused queues", sweep_later, stop, partial(log.error, "Unused queues and parts are not deleted: %r"))


def _check_worker(sender: Any, **_: Any) -> None:
    app = sender.app
    this_worker().begin(sender.concurrency)
    with app.connection_for_read() as connection:
        if isinstance(connection.transport, Transport):
            with _exit_on_failure(app, "broker"):
                _probe(connection.transport.address)
                for queue in app.amqp.queues.consume_from.values():
                    queue(connection.default_channel).declare()
    # The class is compared by name, so that no other backend is created before its time.
    if str(app.backend_cls or app.conf.result_backend).startswith("stormo"):
        with _exit_on_failure(app, "result backend"):
            if isinstance(app.backend, Backend):
                _probe(parse_urls(app.backend.url.split(";")))


def _probe(address: Address) -> None:
    """A worker frees space, so full disks do not stop it. The gateway has checked the grant by then."""
    client_of(address, START_TIMEOUT).get(key := address.key("probe"))
    try:
        broker_client(address, TIMEOUT).put(key, True, ttl=PROBE_TTL)
    except Unavailable as error:
        if not is_disk_full(error):
            raise
        log.warning("The cluster's disks are full, so it stores no results, commands or new tasks: %s", error)


@contextmanager
def _exit_on_failure(app: Any, role: str) -> Iterator[None]:
    """Celery only logs the exception of a signal's receiver, unless it is SystemExit."""
    try:
        yield
    except (StormoError, ValueError) as error:
        if isinstance(error, OUTAGES) and app.conf.broker_connection_retry_on_startup:
            return
        advice = ""
        if isinstance(error, Denied):
            advice = "\nA worker's token needs write:key:NAMESPACE/*, write:queue:NAMESPACE.* and write:topic:NAMESPACE.*."
        raise SystemExit(f"Celery cannot use Stormo as its {role}: {error}{advice}") from error
