"""Adds Stormo's URL schemes to kombu, which has no entry point for transports.

stormo-kombu.pth imports this module at each start of Python, so it must load nothing else. Where Python reads no such file, as in a
zipapp, kombu loads it as a serializer, which Celery does before it connects.
"""

import sys

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Sequence
    from importlib.machinery import ModuleSpec
    from types import ModuleType
    from typing import Any


# The arguments with which kombu registers a serializer. Without an encoder and a decoder, no message can use it.
NO_SERIALIZER = (None, None, "application/x-stormo-none")


def add_schemes(module: "Any") -> None:
    aliases = getattr(module, "TRANSPORT_ALIASES", {})
    aliases.update(stormo="stormo.celery._transport:Transport", stormos="stormo.celery._transport:TLSTransport")


class Finder:
    def find_spec(self, name: str, path: "Sequence[str] | None" = None, target: "ModuleType | None" = None) -> "ModuleSpec | None":
        if name != "kombu.transport":
            return None
        for finder in sys.meta_path[sys.meta_path.index(self) + 1 :]:
            if hasattr(finder, "find_spec") and (spec := finder.find_spec(name, path, target)):
                spec.loader = Loader(spec.loader)  # type: ignore[assignment]
                return spec
        return None


class Loader:
    def __init__(self, original: "Any") -> None:
        self._original = original

    def __getattr__(self, name: str) -> "Any":
        return getattr(self._original, name)

    def exec_module(self, module: "Any") -> None:
        module.__loader__ = module.__spec__.loader = self._original
        self._original.exec_module(module)
        add_schemes(module)


if "kombu.transport" in sys.modules:
    add_schemes(sys.modules["kombu.transport"])
else:
    sys.meta_path.insert(0, Finder())
