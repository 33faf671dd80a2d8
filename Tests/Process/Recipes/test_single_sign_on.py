"""nginx with the manual's configuration, before a gateway with HTTPS. Only addresses and folders are replaced."""

import contextlib
import ssl

import httpx
import kit
import proxies
import pytest
import stormo
from browser import Browser
from test_examples import snippets

PAGE = "../operations/single-sign-on.md"
PASSWORD = "a-password"


def start_proxy(folder, port, gateway):
    addresses = {"console.example.org": f"localhost:{port}", "192.0.2.11:8080": f"127.0.0.1:{gateway.port}"}
    own = {"listen 443": f"listen 127.0.0.1:{port}", **addresses, "/etc/nginx": str(folder)}
    (folder / "passwords").write_text("".join(f"{user}:{{PLAIN}}{PASSWORD}\n" for user in ("ada", "bob", "eve")))
    return proxies.start_nginx(folder, proxies.replace_all(snippets(PAGE, "nginx"), own))


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    return tmp_path_factory.mktemp("nginx")


@pytest.fixture(scope="module")
def gateway(cluster, folder):
    """It trusts its host, so a request that the proxy sent without a token would be an operator's."""
    proxies.make_certificates(folder)
    add_user = f'stormo() {{ "{kit.BINARY}" "$@" --seeds {cluster.seeds}; }}\n' + snippets(PAGE, "sh")
    for user in ("ada", "bob"):
        kit.run("bash", "-ec", add_user.replace("ada ", f"{user} ").replace("/etc/nginx", str(folder)))
    flags = ["--certificate", folder / "host/stormo.crt", "--key", folder / "host/stormo.key", "--trust-this-host"]
    process = kit.Gateway(cluster, *flags, ca=folder / "host/ca.crt")
    kit.eventually(process.is_ready)
    yield process
    process.kill()


@pytest.fixture(scope="module")
def proxy(gateway, folder):
    """A client of nginx that signs in as ada."""
    port, trusted = kit.free_port(), ssl.create_default_context(cafile=gateway.ca)
    nginx = start_proxy(folder, port, gateway)
    with httpx.Client(base_url=f"https://localhost:{port}", auth=("ada", PASSWORD), verify=trusted, trust_env=False, timeout=30) as client:

        def is_ready():
            assert nginx.child.poll() is None, nginx.log.read_text()
            with contextlib.suppress(httpx.TransportError):
                return client.get("/ready").is_success

        kit.eventually(is_ready)
        yield client
    nginx.kill()


def test_a_user_has_the_name_and_rights_of_the_token(proxy, gateway):
    assert proxy.get("/session").json() == {"username": "ada", "role": "operator"}
    assert proxy.get("/users").status_code == 403
    assert proxy.put("/queues/audited", json={"topic": "audited", "owns_topic": True}).status_code == 201
    kit.eventually(lambda: [line for line in gateway.lines() if "audit:" in line and "ada" in line and "audited" in line])
    proxy.post("/logout")
    assert proxy.get("/queues/audited").status_code == 200


@pytest.mark.parametrize("auth", [None, ("ada", "wrong"), ("eve", PASSWORD)])
def test_a_user_needs_both_a_password_and_a_token(proxy, auth):
    assert proxy.get("/kv", auth=auth).status_code == 401


def test_revoking_the_token_withdraws_access(proxy, cluster):
    assert proxy.get("/kv", auth=("bob", PASSWORD)).status_code == 200
    kit.run(kit.BINARY, "token", "revoke", "bob", "--seeds", cluster.seeds)
    kit.eventually(lambda: proxy.get("/kv", auth=("bob", PASSWORD)).status_code == 401)


@pytest.mark.parametrize("origin", ["https://localhost:1", "https://shop.example", "null"])
def test_the_proxy_refuses_a_page_of_another_origin(proxy, origin):
    response = proxy.put("/kv/foreign", json={"value": 1}, headers={"Origin": origin})
    assert response.status_code == 403 and "X-Served-By" not in response.headers


def test_a_stream_is_not_held_back(proxy):
    with proxy.stream("GET", "/watch?prefix=none&synced=true") as response:
        assert "event: synced" in response.iter_lines()


def test_the_console_shows_the_user_and_makes_changes(proxy, cluster):
    with Browser(flags=["--ignore-certificate-errors"]) as page, stormo.Client(cluster.urls, token=kit.TOKEN) as client:
        # The browser remembers the password of an address, as it does that of its dialogue.
        page.open(str(proxy.base_url.copy_with(username="ada", password=PASSWORD, path="/session")))
        page.open(str(proxy.base_url.join("/dashboard/queues")))
        page.expect("the user", lambda: page.texts(".who"), ["ada (operator)"])
        page.evaluate("""fetch("/kv/own", { method: "PUT", headers: { "Content-Type": "application/json" }, body: '{"value":1}' })""")
        assert client.get("own").value == 1
