"""Five seconds after its revocation, a credential reads and changes nothing."""

import time

import httpx
import kit
import stormo

PROMISED_SECONDS = 5
PASSWORD = "the password of this test"


def test_a_new_secret_works_at_once_on_every_gateway(site):
    for name in ("first", "second", "third"):
        token = site.create_token(name)
        assert [site.status_of("GET", "/kv/absent", token, gateway) for gateway in range(2)] == [404, 404]
        assert site.status_of("GET", "/kv/absent", token[:-1] + "AB"[token[-1] == "A"]) == 401
        site.send("PUT", f"/users/{name}-user", json={"role": "client", "password": PASSWORD}).raise_for_status()
        assert site.send("POST", "/login", None, 1, json={"username": f"{name}-user", "password": PASSWORD}).is_success


def test_the_first_user_signs_in_at_once_where_nobody_could_a_moment_ago(site):
    def sign_in():
        return site.send("POST", "/login", None, 1, json={"username": "ada", "password": PASSWORD})

    creation = kit.in_background(lambda: site.send("PUT", "/users/ada", json={"role": "client", "password": PASSWORD}))
    assert sign_in().json().get("code") in ("no_users", None)
    creation().raise_for_status()
    assert sign_in().is_success


def test_a_waiting_request_gets_nothing_after_its_revocation(site):
    def begin_to_wait(token, name):
        requests = [
            ("POST", f"/queues/{name}/receive", {"wait_ms": 30_000}),
            ("GET", f"/topics/{name}/records?partition=0&wait_ms=30000", None),
            ("POST", "/lock/acquire", {"name": name, "owner": name, "wait_ms": 30_000, "ttl": 600}),
        ]
        return [kit.in_background(lambda m=method, p=path, b=body: site.send(m, p, token, json=b)) for method, path, body in requests]

    client, waits = site.client, {}
    with client.lock("kept"), client.lock("revoked"):
        for name in ("kept", "revoked"):
            client.create_topic(name, partitions=1)
            client.create_queue(name, name, ack_wait=600)
            waits[name] = begin_to_wait(site.create_token(name), name)
        # That gauge leaves out the reads of topics.
        kit.eventually(lambda: "stormo_gateway_requests_waiting 4" in site.send("GET", "/metrics").text)
        site.command("token", "revoke", "revoked")
        time.sleep(PROMISED_SECONDS)
        for name in waits:
            client.publish(name, "secret")
    assert [result().status_code for result in waits["kept"]] == [200, 200, 200]
    assert [result().status_code for result in waits["revoked"]] == [401, 401, 401]
    assert [job.value for job in client.receive("revoked", wait=10)] == ["secret"]
    assert client.lock_owner("revoked") is None


def test_a_token_and_a_session_end_on_full_disks(site):
    token = site.create_token("filler")
    site.send("PUT", "/users/ada", json={"role": "client", "password": PASSWORD}).raise_for_status()
    session = site.send("POST", "/login", None, json={"username": "ada", "password": PASSWORD}).json()["token"]
    assert site.status_of("GET", "/kv/absent", session) == 404
    with site.full_disks():
        site.command("token", "revoke", "filler")
        assert site.status_of("POST", "/logout", session) == 204
        time.sleep(PROMISED_SECONDS)
        assert {site.status_of("GET", "/kv/absent", secret, gateway) for secret in (token, session) for gateway in range(2)} == {401}


def test_the_smaller_side_of_a_split_serves_no_stored_account(site):
    kept, revoked = site.create_token("kept"), site.create_token("revoked")
    site.client.put("key", 1)
    assert site.status_of("GET", "/kv/key", revoked) == 200
    with site.cluster.cut([(near, far) for near in ("g1", "n1") for far in ("g2", "n2", "n3")]):
        kit.eventually(lambda: site.status_of("DELETE", "/tokens/revoked", gateway=1) in (204, 404))
        time.sleep(PROMISED_SECONDS)
        assert site.status_of("GET", "/kv/key?consistency=one", revoked) == 503
        assert site.status_of("GET", "/metrics", None) == 200
        headers = {"Authorization": f"Bearer {revoked}", "Accept": "text/event-stream"}
        stream = httpx.get(f"{site.urls[0]}/watch?key=key", headers=headers, trust_env=False, timeout=40)
        assert stream.status_code == 200 and "event: put" not in stream.text
        with stormo.Client(site.urls, token=kept) as client:
            assert client.get("key", consistency="one").value == 1
    kit.eventually(lambda: site.status_of("GET", "/kv/key", kept) == 200)
    assert site.status_of("GET", "/kv/key", revoked) == 401


def test_a_gateway_keeps_its_accounts_while_most_nodes_work(site):
    token = site.create_token("kept")
    with site.cluster.servers["n1"].killed():
        deadline = time.monotonic() + 2 * PROMISED_SECONDS
        while time.monotonic() < deadline:
            assert site.status_of("GET", "/sharding/locate?key=any", token) == 200
            time.sleep(0.1)
