"""Gateways that die, hang, lose responses or refuse."""

import contextlib
import signal

import kit
import pytest
import stormo


def test_a_write_whose_response_is_lost_is_applied_once(connect, cluster, proxy, topic):
    proxy.loses = True
    gateways = [proxy.url, cluster.urls[0]]
    assert connect(gateways).publish(topic, "once") == stormo.Published(0, 0)
    assert connect(gateways).increment(topic) == 1
    version = connect(gateways).put(f"{topic}new", 1, if_absent=True)
    assert proxy.lost == 3
    client = connect()
    assert (len(client.read(topic, 0).records), client.get(topic).value, client.get(f"{topic}new").version) == (1, 1, version)


def test_an_unknown_outcome_has_the_key_that_settles_it(connect, proxy, topic):
    proxy.loses = True
    cut_off = connect(proxy.url, timeout=0.5)
    with pytest.raises(stormo.OutcomeUnknown) as unknown:
        cut_off.publish(topic, "once")
    with pytest.raises(stormo.Unavailable):
        cut_off.get(topic)
    client = connect()
    assert client.publish(topic, "once", idempotency_key=unknown.value.idempotency_key) == stormo.Published(0, 0)
    assert len(client.read(topic, 0).records) == 1


def test_a_write_that_was_never_sent_is_unavailable(connect, cluster, name):
    cluster.gateways[0].kill()
    client = connect(cluster.urls[0], timeout=0.2)
    with pytest.raises(stormo.Unavailable, match=cluster.urls[0]):
        client.put(name, 1)
    with pytest.raises(stormo.Unavailable):
        next(client.watch(name))


def test_a_gateway_that_hangs_is_left(connect, cluster, other, name):
    other.put(name, 1)
    cluster.gateways[0].child.send_signal(signal.SIGSTOP)
    try:
        assert connect(timeout=3).get(name).value == 1
    finally:
        cluster.gateways[0].child.send_signal(signal.SIGCONT)


@pytest.fixture(scope="module")
def guarded(processes, tmp_path_factory):
    """A gateway with a certificate of a private authority, which demands tokens and allows one request per second."""
    folder = tmp_path_factory.mktemp("certificates")
    kit.run(kit.BINARY, "cert", "init", cwd=folder)
    kit.run(kit.BINARY, "cert", "node", "host", "127.0.0.1", cwd=folder)
    flags = ["--certificate", folder / "host/stormo.crt", "--key", folder / "host/stormo.key", "--caller-rate", "1"]
    gateway = kit.Gateway(processes, *flags, ca=folder / "host/ca.crt")
    kit.eventually(gateway.is_ready)
    yield gateway
    gateway.kill()


def test_https_with_a_private_authority_and_a_rate_limit(connect, guarded, name):
    client = connect(guarded.url, ca=guarded.ca)
    client.put(name, "secret")
    assert client.get(name).value == "secret"
    with pytest.raises(stormo.Unavailable, match="CERTIFICATE_VERIFY_FAILED.*ca="):
        connect(guarded.url).put(name, 1)


def test_large_records_pass_through_https_and_a_stream_that_is_read_late(connect, guarded, other, topic):
    client, values = connect(guarded.url, ca=guarded.ca), [str(digit) * 300_000 for digit in range(4)]
    client.publish(topic, values[0])
    with contextlib.closing(client.follow(topic, start="earliest")) as records:
        assert next(records).value == values[0]
        for value in values[1:]:
            other.publish(topic, value)
        assert [next(records).value for _ in values[1:]] == values[1:]


@pytest.mark.parametrize("token", [None, "wrong"])
def test_a_bad_token_is_denied(connect, guarded, token):
    with pytest.raises(stormo.Denied) as denial:
        connect(guarded.url, token=token, ca=guarded.ca).get("key")
    assert denial.value.status == 401


def test_a_closed_client_says_so(client):
    client.close()
    with pytest.raises(stormo.ClientClosed):
        client.get("key")
