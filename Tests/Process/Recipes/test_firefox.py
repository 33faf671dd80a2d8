"""Streams in Firefox, which drops the id of a block without data. The pages report to the test by writing keys."""

import contextlib
import json

import httpx
import kit
import proxies
import pytest
import stormo
from test_examples import snippets

REPORT = """const report = (key, value) =>
    fetch(`/kv/${key}`, { method: "PUT", body: JSON.stringify({ value }), headers: { "Content-Type": "application/json" } });"""


@pytest.fixture
def client(cluster):
    with stormo.Client(cluster.urls[1], token=kit.TOKEN) as client:
        yield client


@pytest.fixture
def show(cluster, tmp_path):
    """Yields a function that opens a page and returns its proxy, which sends streams to the first gateway."""

    def is_listening():
        with contextlib.suppress(httpx.TransportError):
            return httpx.get(f"http://127.0.0.1:{port}", trust_env=False).is_success

    def show(body, script):
        (tmp_path / "index.html").write_text(f'<!doctype html><link rel="icon" href="data:,">{body}<script>{REPORT}{script}</script>')
        kit.eventually(is_listening)
        command = ["firefox-esr", "--headless", "--no-remote", "--profile", profile, f"http://127.0.0.1:{port}"]
        processes.append(kit.Process(command, tmp_path / "firefox.log", HOME=str(profile)))
        return processes[0]

    port, profile = kit.free_port(), tmp_path / "profile"
    profile.mkdir()
    # Firefox asks no other host than the page's, because its proxy does not listen.
    preferences = {"type": 1, "http": "127.0.0.1", "ssl": "127.0.0.1", "http_port": kit.free_port(), "ssl_port": kit.free_port(), "failover_direct": False}
    (profile / "user.js").write_text("".join(f'user_pref("network.proxy.{name}", {json.dumps(value)});\n' for name, value in preferences.items()))
    site = f"""server {{
        listen 127.0.0.1:{port}; root {tmp_path}; proxy_http_version 1.1; proxy_set_header Host $http_host;
        location ~ ^/(watch|topics) {{ proxy_pass {cluster.urls[0]}; }}
        location /kv {{ proxy_pass {cluster.urls[1]}; }}
    }}"""
    processes = [proxies.start_nginx(tmp_path, site)]
    yield show
    for process in processes:
        process.kill()
    cluster.restore()


def expect(client, key, value):
    kit.eventually(lambda: (entry := client.get(key)) and entry.value == value)


def test_a_stream_that_reconnects_before_its_first_event_misses_nothing(client, show):
    client.create_topic("news", partitions=2)
    proxy = show(
        "",
        """const seen = [], source = new EventSource("/topics/news/stream");
        source.addEventListener("position", () => report("stream", "open"));
        source.addEventListener("record", (event) => report("seen", (seen.push(JSON.parse(event.data).value), seen)));""",
    )
    expect(client, "stream", "open")
    # An `EventSource` would give up at the proxy's 502, so the proxy itself goes.
    proxy.kill()
    client.publish("news", "meanwhile")
    proxy.start()
    expect(client, "seen", ["meanwhile"])


def test_the_guides_page_follows_a_key_through_a_gateways_death(cluster, client, show):
    url = json.dumps(client.stream_ticket("/watch?key=order").path)
    observer = 'new MutationObserver(() => report("shown", order.textContent)).observe(order, { childList: true });'
    show('<p id="order">waiting</p>', f"{observer} const url = {url};" + snippets("typescript.md", "js"))
    client.put("order", {"state": "packed"})
    expect(client, "shown", "packed")
    cluster.gateways[0].kill()
    expect(client, "shown", "reconnecting")
    client.put("order", {"state": "shipped"})
    cluster.restore()
    expect(client, "shown", "shipped")
