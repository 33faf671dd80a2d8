import asyncio
import subprocess
import sys
import threading
from pathlib import Path

import httpx
import kit
import pytest
import stormo
from kit import eventually, in_background


def expiry(cluster, name):
    return httpx.get(f"{cluster.urls[1]}/lock", params={"name": name}, trust_env=False).json()["expires_at"]


def force_release(cluster, lock):
    httpx.post(
        f"{cluster.urls[1]}/lock/release", json={"name": lock.name, "token": lock.token}, trust_env=False
    ).raise_for_status()


def test_a_lock_excludes_others_and_passes_to_a_waiter(client, other, name):
    name += "a/../b ?&é\n"

    def wait():
        with client.lock(name) as lock:
            return lock.token

    owners = client.watch_lock(name)
    assert next(owners) is None
    with client.lock(name, owner="first") as lock:
        assert (lock.held, other.lock_owner(name), next(owners)) == (True, "first", "first")
        for seconds in (0, 0.1):
            with pytest.raises(stormo.LockHeld) as refusal, client.lock(name, wait=seconds):
                pytest.fail("two holders")
            assert refusal.value.problem["owner"] == "first"
        second_token = in_background(wait)
    owners.close()
    assert not lock.held
    assert not lock.lost.is_set()
    assert second_token() > lock.token
    assert other.lock_owner(name) is None


def test_an_exception_releases_the_lock(client, name):
    with pytest.raises(KeyError), client.lock(name):
        raise KeyError
    assert client.lock_owner(name) is None


def test_closing_a_generator_releases_its_lock(other, name):
    def tokens():
        with other.lock(name) as lock:
            yield lock.token

    generator = tokens()
    next(generator)
    generator.close()
    assert other.lock_owner(name) is None


def test_closing_the_client_tells_the_holder_and_keeps_others_out(client, other, name):
    with pytest.raises(stormo.ClientClosed), client.lock(name, owner="first") as lock:
        client.close()
        assert (lock.held, lock.lost.is_set(), other.lock_owner(name)) == (False, True, "first")


def test_renewals_survive_a_killed_gateway(client, cluster, name):
    with client.lock(name, ttl=3) as lock:
        cluster.gateways[0].kill()
        first = expiry(cluster, name)
        eventually(lambda: expiry(cluster, name) != first)
        lock.check()


def test_the_holder_learns_that_a_renewal_was_refused(client, cluster, name):
    told = threading.Event()
    with pytest.raises(stormo.LockLost, match="end of its block"), client.lock(name, ttl=2, on_lost=told.set) as lock:
        force_release(cluster, lock)
        eventually(told.is_set)
        assert lock.lost.is_set()
        with pytest.raises(stormo.LockLost):
            lock.check()


def test_a_loss_just_before_the_end_is_reported(client, cluster, name):
    with pytest.raises(stormo.LockLost), client.lock(name) as lock:
        force_release(cluster, lock)


def test_a_holder_that_is_cut_off_stops_before_the_next_begins(connect, cluster, other, name):
    with pytest.raises(stormo.LockLost), connect(cluster.urls[0], timeout=1).lock(name, ttl=2) as lock:
        cluster.gateways[0].kill()
        with other.lock(name) as successor:
            assert not lock.held
            assert successor.token > lock.token
        eventually(lock.lost.is_set)


def test_cancelling_a_task_releases_its_lock(cluster, other, name):
    async def scene():
        async with stormo.AsyncClient(cluster.urls, token=kit.TOKEN) as client:
            holds = asyncio.Event()

            async def hold():
                async with client.lock(name) as lock:
                    holds.set()
                    await lock.lost.wait()

            task = asyncio.create_task(hold())
            await holds.wait()
            task.cancel()
            with pytest.raises(asyncio.CancelledError):
                await task

    asyncio.run(scene())
    assert other.lock_owner(name) is None


def test_a_forked_child_does_not_release_the_lock_of_its_parent(cluster, name):
    program = f"""
import os, sys, stormo
with stormo.Client({cluster.urls!r}) as client, client.lock({name!r}, owner="parent"):
    if os.fork() == 0:
        sys.exit(0)
    os.wait()
    print(client.lock_owner({name!r}))
"""
    sources = Path(stormo.__file__).parents[1]
    assert subprocess.check_output([sys.executable, "-B", "-c", program], cwd=sources, text=True) == "parent\n"


def test_a_coroutine_is_refused_as_on_lost(client, name):
    with pytest.raises(TypeError, match="plain function"), client.lock(name, on_lost=asyncio.sleep):
        pass
