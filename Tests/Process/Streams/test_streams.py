"""Streams of topics that share one feed."""

import threading
import time
from concurrent.futures import ThreadPoolExecutor

import httpx
import kit
import stormo
from crowd import Crowd, Stream, peak_mib


def connect(gateway):
    return stormo.Client(gateway.url, token=kit.TOKEN)


def call(gateway, method, path, body=None, token=kit.TOKEN):
    return httpx.request(method, gateway.url + path, json=body, headers={"Authorization": f"Bearer {token}"}, trust_env=False, timeout=60)


def test_ten_thousand_streams_resume_at_another_gateway(cluster):
    first, second = cluster.gateways
    keyed = [Stream(f"/topics/orders/stream?key=page/{number}") for number in range(9_990)]
    whole = [Stream("/topics/orders/stream") for _ in range(10)]
    streams, sent, is_over = keyed + whole, [], threading.Event()

    def publish(client):
        """These are also the ordinary requests, of which none may fail."""
        while not is_over.wait(0.005):
            record = {"key": f"page/{len(sent) * 7919 % len(keyed)}", "value": len(sent)}
            client.post("/topics/orders/records", json={"records": [record]}).raise_for_status()
            sent.append(record)

    call(second, "PUT", "/topics/orders", {}).raise_for_status()
    with Crowd() as crowd, ThreadPoolExecutor() as pool, httpx.Client(base_url=second.url, trust_env=False, timeout=60) as client:
        crowd.open(streams, first)
        publishing = pool.submit(publish, client)
        try:
            crowd.read_until("records flow", lambda stream: len(stream.values) > 300, whole)
            first.kill()
            crowd.read_until("the streams have ended", lambda stream: stream.has_ended, streams)
            began = time.monotonic()
            crowd.open(streams, second)
            count = len(sent)
            crowd.read_until("they have caught up", lambda stream: len(stream.values) > count, whole)
            print(f"all have resumed after {time.monotonic() - began:.1f} s")
        finally:
            is_over.set()
        publishing.result()
        expected = {stream.path: [] for stream in keyed} | {whole[0].path: list(range(len(sent)))}
        for record in sent:
            expected[f"/topics/orders/stream?key={record['key']}"].append(record["value"])
        crowd.read_until("all records have come", lambda stream: len(stream.values) >= len(expected[stream.path]), streams)
    assert {(stream.status, stream.resets) for stream in streams} == {(200, 0)}
    assert [stream.path for stream in keyed if stream.values != expected[stream.path]] == []
    assert all(sorted(stream.values) == expected[stream.path] for stream in whole)


def test_clients_that_do_not_read_lose_nothing_delay_nobody_and_stay_within_the_memory(cluster):
    gateway = kit.Gateway(cluster, "--memory", "256MiB")
    cluster.gateways.append(gateway)
    kit.eventually(gateway.is_ready)
    call(gateway, "PUT", "/topics/large", {"partitions": 1}).raise_for_status()
    idle, reading = [Stream("/topics/large/stream") for _ in range(2_000)], Stream("/topics/large/stream?key=small")
    values = [f"{number:06}".ljust(300_000 if number % 100 == 99 else 5_000, "x") for number in range(3_000)]
    with Crowd() as crowd, connect(cluster.gateways[0]) as client:
        for stream in idle:
            stream.connect(gateway, receive_bytes=4096)
            while not stream.last_id:
                stream.read()
        crowd.open([reading], gateway)
        for number, value in enumerate(values):
            client.publish("large", value)
            if number % 500 == 499:
                client.publish("large", number, key="small")
                crowd.read_until("the reading client has it", lambda stream, number=number: number in stream.values, [reading])
        assert peak_mib(gateway) < 256
        for stream in idle[3:]:
            stream.socket.close()
        for stream in idle[:3]:
            crowd.add(stream)
        crowd.read_until("the slow clients have everything", lambda stream: len(stream.values) == len(values) + 6, idle[:3])
    assert all([value for value in stream.values if isinstance(value, str)] == values for stream in idle[:3])


def test_a_ticket_fixes_the_key_and_a_revocation_ends_only_its_own_streams(cluster):
    gateway, path = cluster.gateways[0], "/topics/orders/stream?key=mine"
    call(gateway, "PUT", "/topics/orders", {}).raise_for_status()
    rights = {"shop": ["--allow", "read:topic:orders"], "staff": ["--role", "client"], "kept": ["--allow", "read:topic:orders"]}
    tokens = {name: kit.run(kit.BINARY, "token", "create", name, *flags, "--seeds", cluster.seeds).strip() for name, flags in rights.items()}
    kit.eventually(lambda: all(call(gateway, "GET", "/topics/orders", token=token).is_success for token in tokens.values()))

    def ticket(name, **members):
        return call(gateway, "POST", "/stream-tickets", {"path": path, **members}, tokens[name]).raise_for_status().json()["url"]

    url = ticket("shop")
    altered = [Stream(url.replace("key=mine", other), None) for other in ("key=other", "from=latest")]
    granted, staff = [Stream(url, None), Stream(path, tokens["shop"])], Stream(path, tokens["staff"])
    expiring, kept = Stream(ticket("kept", ttl_sec=4), None), [Stream(ticket("kept"), None), Stream(path, tokens["kept"])]
    with Crowd() as crowd, connect(gateway) as client:
        crowd.open([expiring, *altered, *granted, staff, *kept], gateway)
        assert [stream.status for stream in (expiring, *altered)] == [200, 401, 401]
        for name in ("shop", "staff"):
            kit.run(kit.BINARY, "token", "revoke", name, "--seeds", cluster.seeds)
        crowd.read_until("the silent streams with grants have ended", lambda stream: stream.has_ended, [*granted, expiring])
        kit.eventually(lambda: call(gateway, "GET", "/topics/orders", token=tokens["staff"]).status_code == 401)
        client.publish("orders", "secret", key="other")
        client.publish("orders", "paid", key="mine")
        crowd.read_until("the record has come", lambda stream: stream.values or stream.has_ended, [staff, *kept])
    assert [stream.values for stream in (staff, *kept)] == [[], ["paid"], ["paid"]]
