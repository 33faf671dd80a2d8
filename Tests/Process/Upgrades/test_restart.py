"""All processes get SIGTERM at the same moment, and start again."""

from collections.abc import Callable

import kit
import pytest
from hosts import Hosts, restart

# docs/operations/upgrades.md states it.
CALL_SECONDS_MAX = 5


@pytest.mark.parametrize("waits_for_all", [False, True])
def test_calls_outlast_a_restart_of_everything(start_hosts: Callable[..., Hosts], waits_for_all: bool) -> None:
    hosts = start_hosts(kit.BINARY, has_tls=True)
    with hosts.calls(CALL_SECONDS_MAX):
        restart([*hosts.gateways, *hosts.nodes], kit.BINARY, waits_for_all)
        hosts.wait_until_healthy()
