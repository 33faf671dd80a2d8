"""Who is served without a token."""

import os
import subprocess

import kit
import pytest

NOBODY = 65_534


@pytest.mark.skipif(os.stat("/").st_uid != 0 or os.geteuid() != 0, reason="only root can be another user")
@pytest.mark.parametrize("flags", [(), ("--lb",), ("--trust-this-host",)])
def test_only_the_user_of_stormo_up_needs_no_token(tmp_path, flags):
    def read(user, *options):
        # HAProxy responds with 503 until its first checks have passed.
        command = ["curl", "--silent", "--retry", "5", "--write-out", "\n%{http_code}", *options, f"{url}/kv/absent"]
        return subprocess.run(command, user=user, cwd="/", capture_output=True, text=True, check=True).stdout.rsplit("\n", 1)

    is_trusted = "--trust-this-host" in flags
    variables = {"STORMO_GATEWAY_TRUST_THIS_HOST": "true"} if is_trusted else {}
    with kit.launcher.Up(kit.BINARY, tmp_path, "--apps", "none", *(() if is_trusted else flags), **variables) as up:
        url = up.url
        assert read(0)[1] == "404"
        assert read(NOBODY, "--oauth2-bearer", up.token)[1] == "404"
        body, status = read(NOBODY)
        assert status == ("404" if is_trusted else "401")
        assert is_trusted or "admin-token" in body


def test_metrics_name_queues_only_to_those_who_may_see_them(site):
    def ready(token):
        return [line for line in site.send("GET", "/metrics", token).text.splitlines() if line.startswith("stormo_queue_ready_messages")]

    operator = site.create_token("prometheus")
    tenant = site.send("PUT", "/tokens/tenant", json={"grants": ["read:queue:small"]}).json()["token"]
    for name, jobs in {"small": 1, "takeover-plans": 3}.items():
        site.client.create_queue(name, name, owns_topic=True)
        for job in range(jobs):
            site.client.publish(name, job)
    named = ['stormo_queue_ready_messages{queue="small"} 1', 'stormo_queue_ready_messages{queue="takeover-plans"} 3']
    kit.eventually(lambda: ready(operator) == named)
    for token in (None, tenant, "wrong"):
        assert ready(token) == ["stormo_queue_ready_messages 3"]
        assert "takeover" not in site.send("GET", "/metrics", token).text
