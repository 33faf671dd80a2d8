"""Clients that make each call in an unusual way, which must not change its result."""

import dataclasses
import enum
import functools

import stormo
from stormo import _batching


def _misleading(base):
    """Returns a subclass whose instances print as another value."""
    methods = dict.fromkeys(["__str__", "__repr__", "__format__"], lambda *_: "misleading")
    return type(f"Misleading{base.__name__}", (base,), methods)


SUBCLASSES = {base: _misleading(base) for base in (str, bytes, int, float)}


def disguise(value, as_enum):
    """Replaces every text, bytes and number within an argument by an instance of a subclass."""
    if type(value) in SUBCLASSES:
        return enum.Enum("Name", {"MEMBER": value}, type=str).MEMBER if as_enum and type(value) is str else SUBCLASSES[type(value)](value)
    if type(value) is list:
        return [disguise(item, as_enum) for item in value]
    if type(value) is dict:
        return {disguise(name, as_enum): disguise(member, as_enum) for name, member in value.items()}
    if dataclasses.is_dataclass(value) and not isinstance(value, stormo.Record):
        return dataclasses.replace(value, **{name: disguise(member, as_enum) for name, member in vars(value).items()})
    return value


class WithSubclasses:
    """Takes turns with enums, other subclasses and plain arguments, so that a name must mean the same in each form."""

    base = stormo.Client

    def __init__(self, gateways, **options):
        self._client, self._calls = self.base(disguise(gateways, True), **{n: disguise(v, False) for n, v in options.items()}), 0

    def _call(self, name, *args, **options):
        self._calls += 1
        if form := self._calls % 3:
            args = disguise(list(args), as_enum=form == 1)
            options = {option: disguise(value, as_enum=form == 1) for option, value in options.items()}
        return getattr(self._client, name)(*args, **options)

    def __getattr__(self, name):
        return functools.partial(self._call, name)


class Crowded(stormo.Client):
    """Behaves as if other calls were always in progress, so that each call that can takes the path of shared requests."""

    def __init__(self, *args, **options):
        super().__init__(*args, **options)
        session = self._shell.session
        find = session.batcher

        def find_busy(*arguments):
            batcher = find(*arguments)
            batcher._active.add(_NEIGHBOUR)
            return batcher

        session.batcher = find_busy


_NEIGHBOUR = _batching.Call(b"", None, 0, 0)


class CrowdedWithSubclasses(WithSubclasses):
    base = Crowded
