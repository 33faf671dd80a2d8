"""The page of "Follow a stream in a browser", in Chromium behind nginx and two gateways."""

import contextlib
import json

import httpx
import kit
import pytest
import stormo
from browser import Browser
from test_examples import snippets

KEY = "guide/order"


@pytest.fixture
def client(cluster):
    with stormo.Client(cluster.urls, token=kit.TOKEN) as client:
        yield client


@pytest.fixture
def proxy(cluster, client, tmp_path):
    """Yields the page's URL, and a function that returns the statuses of the streams that have ended."""
    script = f"const url = {json.dumps(client.stream_ticket(f'/watch?key={KEY}').path)};" + snippets("typescript.md", "js")
    (tmp_path / "index.html").write_text(f'<!doctype html><link rel="icon" href="data:,"><p id="order">waiting</p><script>{script}</script>')
    port, paths = kit.free_port(), "".join(f"{kind}_temp_path {kind};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    servers = "".join(f"server 127.0.0.1:{gateway.port} max_fails=0;" for gateway in cluster.gateways)
    (tmp_path / "nginx.conf").write_text(f"""
        daemon off; master_process off; pid nginx.pid; events {{}}
        http {{
            {paths} access_log off; log_format status $status; upstream gateways {{ {servers} }}
            server {{
                listen 127.0.0.1:{port}; root {tmp_path};
                location /watch {{ proxy_pass http://gateways; proxy_http_version 1.1; proxy_set_header Host $host; access_log statuses status; }}
            }}
        }}""")
    nginx = kit.Process(["/usr/sbin/nginx", "-p", tmp_path, "-c", "nginx.conf", "-e", "stderr"], tmp_path / "nginx.log")

    def is_listening():
        with contextlib.suppress(httpx.TransportError):
            return httpx.get(f"http://127.0.0.1:{port}", trust_env=False).is_success

    kit.eventually(is_listening)
    yield f"http://127.0.0.1:{port}", lambda: (tmp_path / "statuses").read_text().split()
    nginx.kill()


def test_the_page_survives_a_502_a_503_and_a_dead_gateway(cluster, client, proxy):
    def expect(state):
        page.expect("the order", lambda: page.texts("#order"), [state])

    def change(state):
        client.put(KEY, {"state": state})
        expect(state)

    url, statuses = proxy
    with Browser() as page:
        page.open(url)
        change("packed")

        for gateway in cluster.gateways:
            gateway.kill()
        kit.eventually(lambda: "502" in statuses())
        expect("reconnecting")
        cluster.restore()
        change("shipped")

        for process in [*cluster.nodes, *cluster.gateways]:
            process.kill()
        for gateway in cluster.gateways:
            gateway.start()
        kit.eventually(lambda: "503" in statuses())
        cluster.restore()
        change("delayed")

        for gateway, state in zip(cluster.gateways, ("delivered", "returned"), strict=True):
            gateway.kill()
            change(state)
            cluster.restore()
