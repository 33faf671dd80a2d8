"""kombu's transports for the schemes `stormo` and `stormos`."""

import os
import threading
from functools import cached_property
from typing import Any

from ._address import PORT_DEFAULT, Address, address_of, parse_urls
from ._channel import Channel, TemporaryQueue
from ._inbox import Inbox
from ._libraries import virtual, worker_state
from ._requests import OUTAGES, SHORT_TIMEOUT, broker_client, is_in_task, persist
from ._sending import Sender
from ._topology import Topology, topology_of


class Transport(virtual.Transport):  # type: ignore[misc, unused-ignore]
    """A connection has no socket of its own. `Consumer` decides when a worker must take it for lost."""

    Channel = Channel
    scheme = driver_type = driver_name = "stormo"
    default_port = PORT_DEFAULT
    # A refused token or grant is not among these, so it ends a worker.
    connection_errors = recoverable_connection_errors = (*virtual.Transport.connection_errors, *OUTAGES)
    recoverable_channel_errors = ()
    implements = virtual.Transport.implements.extend(asynchronous=True, exchange_type=frozenset(["direct", "topic", "fanout"]))

    def __init__(self, client: Any, **options: Any) -> None:
        super().__init__(client, **options)
        self.inbox = Inbox()
        self.temporary_queues: dict[str, TemporaryQueue] = {}
        self._pid = os.getpid()

    @cached_property
    def address(self) -> Address:
        given = self.client
        if given.ssl and self.scheme == "stormo":
            raise ValueError("broker_use_ssl and ssl_ca_certs need the scheme stormos://, because stormo:// is not encrypted")
        if given.ssl and given.ssl is not True and not all(name.startswith("ssl_") for name in given.ssl):
            raise ValueError("Stormo does not read broker_use_ssl: name the authority's file in the URL, as ?ssl_ca_certs=FILE")
        if given.alt:
            return parse_urls(given.alt)
        options = given.ssl if isinstance(given.ssl, dict) else {}
        return address_of(self.scheme, given.hostname, given.port, given.userid, given.password, given.virtual_host, options)

    @property
    def topology(self) -> Topology:
        return topology_of(self.address)

    @property
    def sender(self) -> Sender:
        keeps_order = self.client.transport_options.get("keep_order", True)
        if not isinstance(keeps_order, bool):
            raise ValueError(f"the transport option keep_order must be True or False, not {keeps_order!r}")  # noqa: TRY004
        return Sender(self.topology, self.client.connect_timeout or SHORT_TIMEOUT, keeps_order)

    @property
    def default_connection_params(self) -> dict[str, Any]:
        return {"port": self.default_port}

    def establish_connection(self) -> Any:
        client = broker_client(self.address, self.sender.timeout)
        try:
            persist(lambda: client.get(self.address.key("probe")))
        except OUTAGES:
            # kombu connects without end to send a reply or a first event, also in the loop of a worker that is to stop.
            if threading.current_thread() is threading.main_thread() and not is_in_task():
                worker_state.maybe_shutdown()
            raise
        return super().establish_connection()

    def close_connection(self, connection: Any) -> None:
        if os.getpid() == self._pid:
            super().close_connection(connection)
            self.inbox.detach()

    def drain_events(self, connection: Any, timeout: float | None = None) -> None:
        self.inbox.deliver_one(timeout)

    def register_with_event_loop(self, connection: Any, loop: Any) -> None:
        self.inbox.attach(loop)

    def unregister_from_event_loop(self, connection: Any, loop: Any) -> None:
        self.inbox.detach()


class TLSTransport(Transport):
    scheme = "stormos"
