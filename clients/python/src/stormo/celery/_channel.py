"""kombu's channel: AMQP's exchanges, queues and acknowledgements in terms of Stormo's queues and topics."""

import os
import re
import uuid
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any

from .. import Message, OutcomeUnknown, Unavailable
from .._interruptions import reraise_interruption
from . import _envelopes, _revocations
from ._broadcasts import is_command_exchange, is_event_exchange, is_reply_exchange, log_of
from ._consumer import Consumer
from ._envelopes import Envelope
from ._events import buffer_of
from ._libraries import OperationalError, RPCBackend, current_app, to_rabbitmq_queue_arguments, virtual
from ._requests import is_disk_full, log
from ._sending import Sender
from ._subscription import Subscription
from ._topology import Topology, match
from ._worker import this_worker

# Celery names a caller's queue of results by a UUID of version 3 or 5.
_REPLY_QUEUE = re.compile(r"[0-9a-f]{8}-[0-9a-f]{4}-[35][0-9a-f]{3}-[0-9a-f]{4}-[0-9a-f]{12}")


def _is_reply(message: Envelope, queue: str) -> bool:
    if "task" in message["headers"] or not message["properties"].get("correlation_id") or not _REPLY_QUEUE.fullmatch(queue):
        return False
    return isinstance(current_app.backend, RPCBackend)


@dataclass
class TemporaryQueue:
    """A queue that is declared to end with its consumer. Its exchange decides whether it subscribes or is a work queue."""

    is_durable: bool
    max_priority: int
    # The seconds without a user after which it ends with its messages.
    expires: float | None
    subscriptions: dict[str, Subscription] = field(default_factory=dict)

    def subscribes_to(self, exchange: dict[str, Any]) -> bool:
        """Holds for Celery's commands, replies, events and `Broadcast` queues, but not for a worker's direct queue."""
        return bool(
            exchange["type"] == "fanout" or not self.is_durable and (exchange["type"] == "topic" or not exchange["durable"])
        )


class Channel(virtual.Channel):  # type: ignore[misc, unused-ignore]
    # The cluster returns unsettled messages, so kombu must not publish them again.
    do_restore = False
    from_transport_options = ()

    def __init__(self, connection: Any, **options: Any) -> None:
        super().__init__(connection, **options)
        self._topology: Topology = connection.topology
        self._temporary: dict[str, TemporaryQueue] = connection.temporary_queues
        self._inbox = connection.inbox
        self._sender: Sender = connection.sender
        # The callback of each consumed queue, and whether its messages need no acknowledgement.
        self._receivers: dict[str, tuple[Callable[[Any], object], bool]] = {}
        self._consumer: Consumer | None = None
        self._prefetch_count = 0
        self._pid = os.getpid()

    def prepare_queue_arguments(self, arguments: dict[str, Any], **options: Any) -> Any:
        return to_rabbitmq_queue_arguments(arguments, **options)

    def _new_queue(self, queue: str, **options: Any) -> None:
        max_priority = (options.get("arguments") or {}).get("x-max-priority") or 0
        if not isinstance(max_priority, int) or max_priority < 0:
            raise ValueError(f"the highest priority of the queue {queue} must be a whole number, not {max_priority!r}")
        if options.get("exclusive") or options.get("auto_delete"):
            expires = ((options.get("arguments") or {}).get("x-expires") or 0) / 1000 or None
            self._temporary.setdefault(queue, TemporaryQueue(bool(options.get("durable")), max_priority, expires))
            if _REPLY_QUEUE.fullmatch(queue):
                self._topology.temporary.keep(queue, expires)
        else:
            self._topology.queue(queue, max_priority)
            self._topology.temporary.make_lasting(queue)

    def _has_queue(self, queue: str, **_: Any) -> bool:
        return queue in self._temporary or self._topology.has_queue(queue)

    def _size(self, queue: str) -> int:
        return 0 if queue in self._temporary else self._topology.count_ready(queue)

    def _purge(self, queue: str) -> int:
        return 0 if self._subscriptions(queue) else self._topology.purge_queue(queue)

    def queue_delete(self, queue: str, if_unused: bool = False, if_empty: bool = False, **_: Any) -> None:
        if self._subscriptions(queue):
            self._unsubscribe(queue)
        elif not (if_empty and self._size(queue)):
            for exchange, routing_key, _arguments in list(self.state.queue_bindings(queue)):
                self.queue_unbind(queue, exchange, routing_key)
            self._topology.delete_queue(queue)

    def after_reply_message_received(self, queue: str) -> None:
        """A subscription for replies has ended with its consumer. Only a durable queue is left to delete."""
        if self.state.queue_index.get(queue):
            self.queue_delete(queue)

    def queue_bind(self, queue: str, exchange: str | None = None, routing_key: str = "", arguments: Any = None, **_: Any) -> None:
        exchange = exchange or "amq.direct"
        declared, temporary = self.state.exchanges[exchange], self._temporary.get(queue)
        if (kind := declared["type"]) not in self.exchange_types:
            raise ValueError(f"the exchange {exchange} has the type {kind}; Stormo has direct, topic and fanout")
        if temporary and temporary.subscribes_to(declared):
            if exchange not in temporary.subscriptions:
                source = log_of(self._topology.address, exchange)
                announce = partial(self._topology.change_routes, exchange, lambda routes: replace(routes, type=kind, is_broadcast=True))
                temporary.subscriptions[exchange] = Subscription(source, queue, self._inbox, announce)
            temporary.subscriptions[exchange].bind(routing_key)
            return
        if temporary and temporary.expires:
            self._keep(queue)
        self._topology.queue(queue, temporary.max_priority if temporary else 0)
        binding = {(routing_key or "", queue)}
        self._topology.change_routes(exchange, lambda routes: replace(routes, type=kind, bindings=routes.bindings | binding))
        self.state.binding_declare(queue, exchange, routing_key, arguments)

    def queue_unbind(
        self, queue: str, exchange: str | None = None, routing_key: str = "", arguments: Any = None, **_: Any
    ) -> None:
        exchange = exchange or "amq.direct"
        if subscription := self._subscriptions(queue).get(exchange):
            subscription.routing_keys.discard(routing_key)
            return
        binding = {(routing_key or "", queue)}
        self._topology.change_routes(exchange, lambda routes: replace(routes, bindings=routes.bindings - binding))
        self.state.binding_delete(queue, exchange, routing_key)

    def _next_delivery_tag(self) -> str:
        """The receiver sets the tag."""
        return ""

    def basic_publish(self, message: Envelope, exchange: str, routing_key: str, **options: Any) -> None:
        self._inplace_augment_message(message, exchange, routing_key)
        sender = self._sender
        if timeout := options.get("timeout") or options.get("confirm_timeout"):
            sender = replace(sender, timeout=timeout, inquiry_timeout=timeout)
        try:
            if exchange:
                self._route(message, exchange, routing_key or "", sender)
                return
            # A reply of the backend rpc:// must not bring back its ended caller's queue for good.
            if _is_reply(message, routing_key):
                self._topology.temporary.keep(routing_key, current_app.backend.expires)
            sender.send(routing_key, message)
        except OutcomeUnknown as error:
            # kombu would repeat the publish after a connection error, and the task could run twice.
            raise OperationalError(str(error)) from error
        except Unavailable as error:
            # A worker would connect again without end, instead of running the tasks that fill the disks.
            is_control = is_command_exchange(exchange or "") or is_reply_exchange(exchange or "")
            if not (is_control and is_disk_full(error) and this_worker().is_caller):
                raise
            log.warning("A message to %s is dropped: %s", exchange, error)

    def _route(self, message: Envelope, exchange: str, routing_key: str, sender: Sender) -> None:
        address = self._topology.address
        if is_event_exchange(exchange):
            buffer_of(address, exchange).add(routing_key, _envelopes.encode(message))
            return
        if is_command_exchange(exchange):
            _revocations.record(address, self._topology.client, message)
        routes = self._topology.routes_for(exchange, routing_key)
        for queue in (queues := routes.queues_for(routing_key)):
            sender.send(queue, message)
        if routes.is_broadcast:
            log_of(address, exchange).append(_envelopes.encode(message))
        # Commands need no listener, but a task would be lost.
        elif not queues and "task" in message["headers"]:
            raise OperationalError(f"no queue is bound to the exchange {exchange!r} with the routing key {routing_key!r}")

    def basic_qos(self, prefetch_size: int = 0, prefetch_count: int = 0, apply_global: bool = False) -> None:
        self._prefetch_count = prefetch_count
        if self._consumer:
            self._consumer.set_prefetch_count(prefetch_count)

    def basic_consume(self, queue: str, no_ack: bool, callback: Callable[[Any], object], consumer_tag: str, **_: Any) -> None:
        self._consumers.add(consumer_tag)
        self._tag_to_queue[consumer_tag] = queue
        self._receivers[queue] = (callback, no_ack)
        for exchange, subscription in self._subscriptions(queue).items():
            kind = self.state.exchanges[exchange]["type"]
            subscription.start(partial(self._deliver_broadcast, queue, kind, subscription))
        if not self._subscriptions(queue):
            self._keep(queue)
            self._started_consumer().add_queue(queue)

    def basic_cancel(self, consumer_tag: str) -> None:
        self._consumers.discard(consumer_tag)
        if (queue := self._tag_to_queue.pop(consumer_tag, None)) is None:
            return
        self._receivers.pop(queue, None)
        if self._subscriptions(queue):
            self._unsubscribe(queue)
        elif self._consumer:
            self._consumer.remove_queue(queue)

    def basic_get(self, queue: str, no_ack: bool = False, **_: Any) -> Any:
        if self._subscriptions(queue):
            raise NotImplementedError(f"the temporary queue {queue} can only be consumed")
        self._keep(queue)
        while found := self._started_consumer().get(queue):
            if (message := self._open(*found, no_ack)) is not None:
                return message
        return None

    def basic_ack(self, delivery_tag: str, multiple: bool = False) -> None:
        if multiple:
            raise NotImplementedError("Stormo acknowledges messages one by one")
        if self._consumer:
            self._consumer.acknowledge(delivery_tag)

    def basic_reject(self, delivery_tag: str, requeue: bool = False) -> None:
        if self._consumer:
            self._consumer.settle(delivery_tag, "nack" if requeue else "reject", "Celery rejected the task")

    def basic_recover(self, requeue: bool = False) -> None:
        raise NotImplementedError("close the channel to return its messages")

    def close(self) -> None:
        # A forked child must not return the messages of its parent, nor take locks that the parent's threads held.
        if self.closed or os.getpid() != self._pid:
            return
        super().close()
        if self._consumer:
            self._consumer.close()

    def holder_of(self, tag: str) -> Consumer | None:
        """Returns None for a broadcast task, which has no lease."""
        return self._consumer if self._consumer and self._consumer.holds(tag) else None

    def _keep(self, queue: str) -> None:
        if temporary := self._temporary.get(queue):
            self._topology.temporary.keep(queue, temporary.expires)

    def _started_consumer(self) -> Consumer:
        if not self._consumer:
            self._consumer = Consumer(self._topology, self._inbox, self._deliver_task, self._keep)
            self._consumer.set_prefetch_count(self._prefetch_count)
        return self._consumer

    def _subscriptions(self, queue: str) -> dict[str, Subscription]:
        return self._temporary[queue].subscriptions if queue in self._temporary else {}

    def _unsubscribe(self, queue: str) -> None:
        for subscription in self._temporary.pop(queue).subscriptions.values():
            subscription.stop()

    def _open(self, tag: str, received: Message, no_ack: bool) -> Any:
        """Returns kombu's message. An invalid record becomes a dead letter instead."""
        try:
            message = self.Message(_envelopes.decode(received.data, tag, is_redelivered=received.attempt > 1), channel=self)
        except (ValueError, TypeError, AttributeError) as error:
            reraise_interruption(error)
            log.error("The message %s of %s becomes a dead letter: %s", received.id, received.queue, error)
            self._started_consumer().settle(tag, "reject", str(error))
            return None
        if no_ack:
            self._started_consumer().settle(tag, "ack")
        return message

    def _deliver_task(self, queue: str, tag: str, received: Message) -> bool:
        callback, no_ack = self._receivers[queue]
        if (message := self._open(tag, received, no_ack)) is not None:
            callback(message)
        return message is not None

    def _deliver_broadcast(self, queue: str, kind: str, subscription: Subscription, data: bytes) -> bool:
        try:
            message = self.Message(_envelopes.decode(data, uuid.uuid4().hex), channel=self)
            is_bound = match(
                kind, [(key, queue) for key in subscription.routing_keys], message.delivery_info["routing_key"] or ""
            )
        except (ValueError, TypeError, AttributeError, KeyError) as error:
            reraise_interruption(error)
            log.error("A broadcast to %s is skipped: %s", queue, error)
            return False
        if is_bound:
            self._receivers[queue][0](message)
        return bool(is_bound)
