"""kombu's transports for the schemes `stormo` and `stormos`."""

import os
from functools import cached_property
from typing import Any
from weakref import WeakSet

from ._address import PORT_DEFAULT, Address, address_of, parse_urls
from ._channel import Channel, TemporaryQueue
from ._inbox import Inbox
from ._libraries import virtual
from ._requests import OUTAGES, SHORT_TIMEOUT, reach_cluster
from ._sending import Sender
from ._topology import Topology, topology_of

# kombu's connections whose last attempt to connect succeeded. Each outlasts its transports.
_connected: WeakSet[Any] = WeakSet()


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
        """kombu's retries of a publish take under a second, so the first one waits for a gateway that restarts."""
        timeout, is_lost = self.sender.timeout, self.client in _connected
        _connected.discard(self.client)
        reach_cluster(self.address, timeout, patience=timeout if is_lost else 0)
        _connected.add(self.client)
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
