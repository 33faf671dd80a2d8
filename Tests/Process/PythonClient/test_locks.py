import asyncio
import contextlib
import signal
import subprocess
import sys
import threading
from pathlib import Path

import callers
import httpx
import kit
import pytest
import stormo
from kit import eventually, in_background
from stormo import _orphans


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


@pytest.fixture
def slow(cluster):
    with contextlib.closing(callers.ScriptedProxy(cluster.gateways[1])) as proxy:
        yield proxy


def give_up_in_asyncio(url, name, is_due, has_left):
    async def scene():
        async with stormo.AsyncClient(url, token=kit.TOKEN) as client:

            async def hold():
                async with client.lock(name, ttl=600):
                    pass

            task = asyncio.create_task(hold())
            await asyncio.to_thread(is_due.wait)
            task.cancel()
            with pytest.raises(asyncio.CancelledError):
                await task
            await asyncio.to_thread(has_left)

    asyncio.run(scene())


def give_up_in_a_thread(url, name, is_due, has_left):
    is_handled = threading.Event()

    def interrupt_once(*_):
        if not is_handled.is_set():
            is_handled.set()
            raise KeyboardInterrupt

    def send_signals():
        """Python does not wake a thread for a signal that arrives just before it blocks."""
        is_due.wait()
        while not is_handled.wait(0.05):
            signal.pthread_kill(threading.main_thread().ident, signal.SIGUSR1)

    earlier = signal.signal(signal.SIGUSR1, interrupt_once)
    await_sender = in_background(send_signals)
    with stormo.Client(url, token=kit.TOKEN) as client:
        with pytest.raises(KeyboardInterrupt), client.lock(name, ttl=600):
            pass
        has_left()
    await_sender()
    signal.signal(signal.SIGUSR1, earlier)


SHELLS = pytest.mark.parametrize("give_up", [give_up_in_a_thread, give_up_in_asyncio])


@SHELLS
@pytest.mark.parametrize("moment", ["acquire", "release"])
def test_a_call_that_gives_up_during_a_request_ends_at_once_and_frees_its_lock(slow, other, name, give_up, moment):
    is_due = threading.Event()

    def delay(seen):
        """Delays the response that grants the lock, or drops the first release."""
        if is_due.is_set() or not seen.target.startswith(f"/lock/{moment}"):
            return seen.forward()
        response = seen.forward() if moment == "acquire" else None
        is_due.set()
        slow.released.wait()
        return response

    slow.rule = delay
    give_up(slow.url, name, is_due, lambda: (slow.released.set(), eventually(lambda: other.lock_owner(name) is None)))


@SHELLS
def test_a_waiter_that_gives_up_leaves_the_holder_alone_and_lets_its_client_close(slow, other, name, give_up):
    is_due = threading.Event()
    slow.rule = lambda seen: is_due.set() or (slow.released.wait() and None)
    with other.lock(name, owner="first"):
        give_up(slow.url, name, is_due, lambda: None)
        assert (other.lock_owner(name), len(slow.seen)) == ("first", 1)


def test_the_requests_of_cancelled_calls_are_bounded_and_not_repeated(slow, name, monkeypatch):
    monkeypatch.setattr(_orphans, "ORPHANS_MAX", 2)
    slow.rule = lambda _: slow.released.wait() and callers.refusal(409, "lock_held")

    async def scene():
        async with stormo.AsyncClient(slow.url) as client:
            for count in range(1, 5):
                task = asyncio.create_task(client.lock(name).__aenter__())
                await asyncio.to_thread(eventually, lambda count=count: len(slow.seen) == count)
                task.cancel()
                await asyncio.wait([task])
            background = asyncio.all_tasks() - {asyncio.current_task()}
            assert len(background) == 2
            slow.released.set()
            assert not (await asyncio.wait(background, timeout=kit.PATIENCE_SECONDS))[1]

    asyncio.run(scene())
    assert len(slow.seen) == 4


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
