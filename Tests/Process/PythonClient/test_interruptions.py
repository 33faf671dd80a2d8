"""The exception of a program's signal handler ends any call, and the same exception from the network does not."""

import contextlib
import functools
import inspect
import itertools
import queue
import signal
import socket
import struct
import sys
import threading

import kit
import pytest
import stormo
from kit import eventually, in_background

STREAM = b"HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n\r\nevent: held\ndata: {\"owner\":\"%d\"}\n\n"
ENTRY = b'HTTP/1.1 200 OK\r\nContent-Length: 35\r\n\r\n{"key":"k","value":1,"version":"v"}'


class Alarm(TimeoutError, ConnectionError, ValueError, TypeError, RuntimeError, IndexError, KeyError, queue.Empty):
    """Any `except` of the package for a standard exception catches it."""


@pytest.fixture
def install():
    earlier = signal.getsignal(signal.SIGUSR1)
    yield functools.partial(signal.signal, signal.SIGUSR1)
    signal.signal(signal.SIGUSR1, earlier)


def raising(error):
    def handler(number, frame):
        raise error

    return handler


@pytest.fixture
def stack():
    with contextlib.ExitStack() as stack:
        yield stack


def url_of(server, scheme="http"):
    return f"{scheme}://127.0.0.1:{server.getsockname()[1]}"


def silent_server(stack, **options):
    return stack.enter_context(socket.create_server(("127.0.0.1", kit.free_port()), **options))


def refusing_url(stack):
    """A bound socket that does not listen refuses connections."""
    bound = stack.enter_context(socket.socket())
    bound.bind(("127.0.0.1", kit.free_port()))
    return url_of(bound)


def assert_ends(client, call, place, error):
    """Signals the main thread once it is in the function `place`. Closing the client ends a call that has ignored the signal."""
    main, ended = threading.get_ident(), threading.Event()

    def is_there():
        frame = sys._current_frames()[main]
        while frame and frame.f_code.co_name != place:
            frame = frame.f_back
        return frame is not None

    def interrupt():
        with contextlib.closing(client):
            eventually(is_there)
            signal.pthread_kill(main, signal.SIGUSR1)
            ended.wait(kit.PATIENCE_SECONDS)

    finish = in_background(interrupt)
    try:
        with pytest.raises(type(error)) as caught:
            call()
    finally:
        ended.set()
        finish()
    assert caught.value is error


ERRORS = pytest.mark.parametrize("kind", [TimeoutError, ConnectionError, OSError, ValueError, RuntimeError, queue.Empty])


@ERRORS
@pytest.mark.parametrize("place", ["result", "create_connection", "do_handshake", "write", "await_response", "wait"])
def test_a_request_ends_wherever_it_blocks(install, stack, monkeypatch, place, kind):
    server = silent_server(stack, backlog=0)
    url, value = url_of(server, "https" if place == "do_handshake" else "http"), bytes(16 << 20 if place == "write" else 1)
    if place == "result":
        url, resolves = "http://silent.test", threading.Event()
        stack.callback(resolves.set)
        monkeypatch.setattr(socket, "getaddrinfo", lambda *_, **__: resolves.wait() and [])
    elif place == "create_connection":
        # This connection fills the backlog, so the next one hangs.
        stack.enter_context(socket.create_connection(server.getsockname()))
    elif place == "wait":
        url = refusing_url(stack)
    install(raising(error := kind()))
    client = stormo.Client(url)
    # The test's own helpers also wait, so it looks for the pause by the function that performs it.
    assert_ends(client, lambda: client.put("k", value), "_perform" if place == "wait" else place, error)


@ERRORS
def test_the_wait_for_a_shared_request_ends(install, stack, kind):
    server = silent_server(stack)
    client = stormo.Client(url_of(server))
    first = in_background(lambda: client.get("first"))
    stack.enter_context(server.accept()[0])
    install(raising(error := kind()))
    assert_ends(client, lambda: client.get("second"), "result", error)
    with pytest.raises(stormo.ClientClosed):
        first()


def enter_lock(client, name):
    with client.lock(name):
        pass


# Each call waits without end. The second member is the function in which it does so.
WAITS = {
    "watch": (lambda client, name: list(client.watch(name)), "read"),
    "watch_key": (lambda client, name: list(client.watch_key(name)), "read"),
    "snapshots": (lambda client, name: list(client.snapshots(name)), "read"),
    "watch_lock": (lambda client, name: list(client.watch_lock(name)), "read"),
    "follow": (lambda client, name: list(client.follow(name)), "read"),
    "lock": (enter_lock, "result"),
    "read": (lambda client, name: client.read(name, 0, wait=30), "await_response"),
    "receive": (lambda client, name: client.receive(name, wait=60), "await_response"),
    "consume": (lambda client, name: list(client.consume(name, ack_wait=30)), "await_response"),
    "work": (lambda client, name: client.work(name, print, ack_wait=30), "_perform"),
}


@ERRORS
@pytest.mark.parametrize("call", WAITS)
def test_a_stream_or_a_long_wait_ends(install, cluster, other, topic, call, kind):
    other.create_queue(topic, topic)
    (wait, place), client = WAITS[call], stormo.Client(cluster.urls, token=kit.TOKEN)
    install(raising(error := kind()))
    with other.lock(topic):
        assert_ends(client, lambda: wait(client, topic), place, error)


def forgetful(error, number, frame):
    del number, frame
    raise error


class Forgetful:
    def __call__(self, number, frame):
        del number, frame
        raise self.error


@pytest.mark.parametrize("form", ["partial", "object", "uninstalling"])
def test_any_form_of_handler_ends_a_call(install, stack, form):
    def uninstalling(*_):
        install(signal.SIG_IGN)
        raise error

    instance = Forgetful()
    instance.error = error = ConnectionError()
    install({"partial": functools.partial(forgetful, error), "object": instance, "uninstalling": uninstalling}[form])
    client = stormo.Client(url_of(silent_server(stack)))
    assert_ends(client, lambda: client.get("k"), "await_response", error)


def run_interrupted(call, step):
    """Signals at a step where Python runs handlers: a function's start or a built-in's return. Returns whether the call has so many."""
    steps, places = itertools.count(), []

    def profile(frame, event, _):
        # Python ignores an exception in a generator that is being collected.
        is_start = event == "call" and not frame.f_code.co_flags & inspect.CO_GENERATOR
        if (is_start or event == "c_return") and frame.f_globals["__name__"].startswith(("stormo", "json")) and next(steps) == step:
            places.append(f"{frame.f_code.co_filename}:{frame.f_lineno}")
            signal.raise_signal(signal.SIGUSR1)

    try:
        sys.setprofile(profile)
        call()
    except Alarm:
        return True
    finally:
        sys.setprofile(None)
    assert not places, f"the exception at {places[0]} was lost"
    return False


def first_event(client, name):
    events = client.watch_key(name)
    with contextlib.closing(events):
        return next(events).entry.value


def consume_one(client, name):
    jobs = iter(client.consume(name, limit=1))
    with contextlib.closing(jobs):
        return [job.value for job in jobs]


SWEPT = {
    "get": lambda client, name: client.get(name).value,
    "update": lambda client, name: client.update(name, abs),
    "watch_key": first_event,
    "lock": lambda client, name: enter_lock(client, f"{name}{next(SERIALS)}"),
    "consume": consume_one,
    "work": lambda client, name: client.work(name, id, limit=1, stop=threading.Event()),
}
SERIALS = itertools.count()


@pytest.mark.parametrize("call", SWEPT)
def test_no_step_of_a_call_loses_the_exception_or_spoils_the_client(install, cluster, other, topic, call):
    other.put(topic, 1)
    other.create_queue(topic, topic)
    install(raising(Alarm))
    for step in itertools.count():
        if call in ("consume", "work"):
            other.publish(topic, 1)
        with stormo.Client(cluster.urls[1], token=kit.TOKEN) as client:
            if not run_interrupted(functools.partial(SWEPT[call], client, topic), step):
                break
            assert client.get(topic).value == 1
    assert step > 100


def test_a_lock_is_released_if_its_renewal_cannot_start(install, other, name, monkeypatch):
    starts, start = itertools.count(), threading.Thread.start

    def interrupted_start(thread):
        start(thread)
        if next(starts) == 1:
            signal.raise_signal(signal.SIGUSR1)

    install(raising(Alarm))
    monkeypatch.setattr(threading.Thread, "start", interrupted_start)
    with pytest.raises(Alarm):
        enter_lock(other, name)
    assert other.lock_owner(name) is None


def serve(server, response, fault):
    """Lets two connections fail, a stream after its first event, and answers on the third."""
    with contextlib.ExitStack() as stack:
        for number in range(3):
            connection = stack.enter_context(server.accept()[0])
            connection.recv(1 << 16)
            if response is STREAM or number == 2:
                connection.sendall(response % number if response is STREAM else response)
            if fault == "reset" and number < 2:
                connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                connection.close()
        connection.recv(1)


@pytest.mark.parametrize("fault", ["reset", "silence"])
@pytest.mark.parametrize("response", [ENTRY, STREAM], ids=["request", "stream"])
@pytest.mark.parametrize("caller", ["program", "signal handler", "replaced socket"])
def test_a_failure_of_the_network_is_retried(install, stack, monkeypatch, caller, response, fault):
    def call(*_):
        with stormo.Client([refusing_url(stack), url_of(server)]) as client:
            results.append(client.get("k").value if response is ENTRY else "2" in client.watch_lock("k"))

    monkeypatch.setattr("stormo._session.SILENCE_MAX", 0.3)
    monkeypatch.setattr("stormo._session.ATTEMPT_MAX", 0.3)
    server, results, receive = silent_server(stack), [], socket.socket.recv
    if caller == "replaced socket":
        monkeypatch.setattr(socket.socket, "recv", lambda *arguments: receive(*arguments))
    finish = in_background(lambda: serve(server, response, fault))
    install(call if caller == "signal handler" else raising(Alarm))
    signal.raise_signal(signal.SIGUSR1) if caller == "signal handler" else call()
    finish()
    assert results == [1]


def test_a_timeout_of_gevent_ends_a_stream_and_its_silence_does_not(cluster, name):
    program = f"""
from gevent import monkey; monkey.patch_all()
import gevent, logging, stormo, sys
logging.basicConfig(level="INFO", stream=sys.stdout)
client = stormo.Client({cluster.urls!r}, token={kit.TOKEN!r})
events = client.watch_key({name!r})
next(events)
try:
    with gevent.Timeout(0.1, TimeoutError()):
        next(events)
except TimeoutError:
    print("ended")
stormo._session.SILENCE_MAX = 0.3
events = client.watch_key({name!r})
next(events)
logging.getLogger("stormo").addFilter(lambda record: "reconnects" not in record.msg or client.put({name!r}, 1))
print(next(events).kind)
"""
    lines = kit.run(sys.executable, "-c", program).splitlines()
    assert (lines[0], lines[-1]) == ("ended", "put")
    assert "reconnects: no response: timed out" in lines[1]
