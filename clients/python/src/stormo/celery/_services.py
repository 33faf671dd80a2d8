"""Keeps the objects whose threads outlast Celery's connections. A forked child starts its own."""

from collections.abc import Callable, Hashable
from typing import Generic, Protocol, TypeVar

from .._process import PerProcess


class Service(Protocol):
    def start(self) -> None: ...


S = TypeVar("S", bound=Service)


class Services(Generic[S]):
    def __init__(self) -> None:
        self._started: PerProcess[dict[Hashable, S]] = PerProcess(dict)

    def get(self, key: Hashable, create: Callable[[], S]) -> S:
        """Of two threads that create a service at once, only one starts it."""
        started = self._started.get()
        if key not in started and started.setdefault(key, new := create()) is new:
            new.start()
        return started[key]

    def all(self) -> list[S]:
        return list(self._started.get().values())
