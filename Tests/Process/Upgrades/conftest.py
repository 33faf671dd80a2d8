import contextlib
import os
from collections.abc import Callable, Iterator
from pathlib import Path

import kit
import launcher
import pytest
from hosts import Hosts


@pytest.fixture(scope="session")
def earlier() -> str:
    if not (program := os.environ.get("EARLIER_BINARY")):
        pytest.skip("STORMO_EARLIER_BINARY names no program")
    return program


@pytest.fixture(scope="session")
def other_protocol(earlier: str) -> str:
    """The earlier program, for the tests of what happens between two versions of the protocol."""
    if launcher.protocol_version(earlier) == launcher.protocol_version(kit.BINARY):
        pytest.skip("the earlier program speaks the same version of the protocol")
    return earlier


@pytest.fixture
def start_hosts(tmp_path: Path) -> Iterator[Callable[..., Hosts]]:
    with contextlib.ExitStack() as stack:
        yield lambda *arguments, **options: stack.enter_context(Hosts(tmp_path, *arguments, **options))
