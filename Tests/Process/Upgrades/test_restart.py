"""All processes get SIGTERM at the same moment, and start again."""

from collections.abc import Callable
from pathlib import Path

import kit
import pytest
from hosts import Hosts

# docs/operations/upgrades.md states both. On Deno most writes have an idempotency key, and wait if its claim was left open.
CALL_SECONDS_MAX, CLAIMED_CALL_SECONDS_MAX = 5, 8


@pytest.mark.parametrize("waits_for_all", [False, True])
def test_calls_outlast_a_restart_of_everything(start_hosts: Callable[..., Hosts], waits_for_all: bool) -> None:
    hosts = start_hosts(kit.BINARY)
    with hosts.calls(kit.PROJECT, CALL_SECONDS_MAX, CLAIMED_CALL_SECONDS_MAX):
        hosts.upgrade(waits_for_all)


def test_calls_of_the_released_packages_outlast_such_an_upgrade(start_hosts: Callable[..., Hosts], earlier: str, tmp_path: Path) -> None:
    hosts = start_hosts(earlier)
    with hosts.calls(kit.unpack_release(tmp_path), CALL_SECONDS_MAX, CLAIMED_CALL_SECONDS_MAX):
        hosts.upgrade()
