"""The Python package among event loops, signals and changing certificates."""

import asyncio
import concurrent.futures
import contextlib
import gc
import shutil
import signal
import ssl
import threading
import warnings

import callers
import kit
import pytest
import stormo
from stormo._framing import ResponseReader


def test_an_async_client_works_in_successive_and_concurrent_event_loops_and_leaves_no_connection(cluster, name):
    client = stormo.AsyncClient(cluster.urls, token=kit.TOKEN)

    async def use():
        await asyncio.gather(*(client.put(f"{name}{n}", n) for n in range(5)))
        async with client.lock(name):
            return await client.increment(name)

    gc.collect()
    with warnings.catch_warnings(record=True) as leaks:
        warnings.simplefilter("always", ResourceWarning)
        assert [asyncio.run(use()) for _ in range(3)] == [1, 2, 3]
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            assert sorted(pool.map(lambda _: asyncio.run(use()), range(3))) == [4, 5, 6]
        asyncio.run(client.close())
        with pytest.raises(stormo.ClientClosed):
            asyncio.run(client.get(name))
        gc.collect()
    assert [str(leak.message) for leak in leaks] == []


def test_a_stream_stays_with_its_event_loop(cluster, name):
    client = stormo.AsyncClient(cluster.urls, token=kit.TOKEN)
    events = client.watch(name)
    with contextlib.closing(asyncio.new_event_loop()) as first, contextlib.closing(asyncio.new_event_loop()) as second:
        assert first.run_until_complete(anext(events)).kind == "synced"
        with pytest.raises(stormo.ClientClosed, match="another event loop"):
            second.run_until_complete(anext(events))
        for loop in (first, second):
            loop.run_until_complete(client.close())
            loop.run_until_complete(loop.shutdown_asyncgens())


@pytest.mark.parametrize("error", [KeyboardInterrupt, RuntimeError])
def test_an_exception_during_parsing_is_not_taken_for_bad_http(error):
    class Interrupted(ResponseReader):
        def on_body(self, chunk):
            raise error

    reader = Interrupted()
    reader.expect(may_stream=False)
    with pytest.raises(error):
        reader.feed(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}")
    assert not reader.is_reusable


@pytest.mark.parametrize("error", [KeyboardInterrupt, TimeoutError])
def test_the_exception_of_a_signal_handler_ends_a_call(cluster, error):
    def interrupt(*_):
        raise error

    def signal_and_hold(_):
        signal.pthread_kill(threading.main_thread().ident, signal.SIGUSR1)
        proxy.released.wait()

    earlier = signal.signal(signal.SIGUSR1, interrupt)
    with contextlib.closing(callers.ScriptedProxy(cluster.gateways[1])) as proxy, stormo.Client(proxy.url) as client:
        proxy.rule = signal_and_hold
        with pytest.raises(error):
            client.get("k")
        assert len(proxy.seen) == 1
    signal.signal(signal.SIGUSR1, earlier)


@pytest.fixture(scope="module")
def secure(processes, tmp_path_factory):
    """A gateway with HTTPS, and the file of an authority that has not signed its certificate."""
    own, foreign = tmp_path_factory.mktemp("own"), tmp_path_factory.mktemp("foreign")
    for folder in (own, foreign):
        kit.run(kit.BINARY, "cert", "init", cwd=folder)
        kit.run(kit.BINARY, "cert", "node", "host", "127.0.0.1", cwd=folder)
    gateway = kit.Gateway(processes, "--certificate", own / "host/stormo.crt", "--key", own / "host/stormo.key", ca=own / "host/ca.crt")
    kit.eventually(gateway.is_ready)
    yield gateway, foreign / "host/ca.crt"
    gateway.kill()


def test_a_changed_authority_is_read_after_a_certificate_error(connect, secure, tmp_path, name):
    gateway, foreign = secure
    ca = shutil.copy(foreign, tmp_path / "ca.crt")
    client = connect(gateway.url, ca=ca)
    for content in (foreign.read_text(), "half of a certificate"):
        ca.write_text(content)
        with pytest.raises(stormo.Unavailable, match="CERTIFICATE_VERIFY_FAILED"):
            client.get(name)
    shutil.copy(gateway.ca, ca)
    assert client.get(name) is None


def test_the_authority_outlives_its_file(connect, secure, tmp_path, name):
    gateway, _ = secure
    client = connect(gateway.url, ca=shutil.copy(gateway.ca, tmp_path / "ca.crt"))
    (tmp_path / "ca.crt").unlink()
    assert client.get(name) is None


def test_the_context_is_made_once_at_the_first_tls_connection(connect, cluster, secure, monkeypatch, name):
    gateway, made = secure[0], []
    context = ssl.create_default_context(cafile=gateway.ca)
    monkeypatch.setattr(ssl, "create_default_context", lambda: made.append(1) or context)
    client = connect(gateway.url)
    connect(cluster.urls).get(name)
    assert made == []
    client.put(name, 1)
    client.touch(name, None)
    assert made == [1]
    assert connect(gateway.url, ca=context).get(name).value == 1
