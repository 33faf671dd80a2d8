"""HAProxy and nginx with the configurations that users get, before gateways with HTTPS. Only addresses and folders are replaced."""

import contextlib
import csv
import re
import shutil
import socket
import ssl

import httpx
import kit
from test_examples import snippets

# The proxies' certificate is of the tests' own authority.
BROWSER_FLAGS = ["--ignore-certificate-errors"]


def replace_all(text, replacements):
    for shown, own in replacements.items():
        assert shown in text, shown
        text = text.replace(shown, own)
    return text


def make_certificates(folder):
    """One certificate serves the gateways and the proxy, under the names that the manual uses."""
    kit.run(kit.BINARY, "cert", "init", cwd=folder)
    kit.run(kit.BINARY, "cert", "node", "host", "127.0.0.1", "localhost", cwd=folder)
    for made, shown in {"stormo.crt": "proxy.crt", "stormo.key": "proxy.key", "ca.crt": "ca.crt"}.items():
        shutil.copy(folder / "host" / made, folder / shown)
    (folder / "stormo.pem").write_text((folder / "proxy.crt").read_text() + (folder / "proxy.key").read_text())


def use_https(cluster, *flags):
    """Replaces the cluster's gateways by two that speak HTTPS and need a token."""
    folder = cluster.folder
    make_certificates(folder)
    for gateway in cluster.gateways:
        gateway.kill()
    flags = ["--certificate", folder / "proxy.crt", "--key", folder / "proxy.key", *flags]
    cluster.gateways = [kit.Gateway(cluster, "--name", f"g{number}", *flags, ca=folder / "ca.crt") for number in range(2)]
    cluster.urls = [gateway.url for gateway in cluster.gateways]
    cluster.restore()


def start_nginx(folder, site):
    """`site` is the content of the block `http`."""
    paths = "".join(f"{kind}_temp_path {kind};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    main = "daemon off; master_process off; pid nginx.pid; events {}"
    (folder / "nginx.conf").write_text(f"{main} http {{ access_log off; {paths} {site} }}")
    return kit.Process(["/usr/sbin/nginx", "-p", folder, "-c", "nginx.conf", "-e", "stderr"], folder / "nginx.log")


def connect(url, folder):
    """Returns an administrator's client."""
    trusted, headers = ssl.create_default_context(cafile=folder / "ca.crt"), {"Authorization": f"Bearer {kit.TOKEN}"}
    return httpx.Client(base_url=url, headers=headers, verify=trusted, trust_env=False, timeout=30)


def metric(gateway, name):
    with connect(gateway.url, gateway.ca.parent) as http:
        return int(re.search(rf"^stormo_gateway_{name} (\d+)$", http.get("/metrics").text, re.MULTILINE)[1])


@contextlib.contextmanager
def running(kind, folder, gateway_ports):
    """Yields a client of the proxy once that uses both gateways."""
    port = kit.free_port()
    addresses = {f"192.0.2.2{number}:8080": f"127.0.0.1:{own}" for number, own in enumerate(gateway_ports, 1)}
    addresses[f"/etc/{kind}"] = str(folder)
    if kind == "nginx":
        site = snippets("../operations/gateways.md", "nginx")
        process = start_nginx(folder, replace_all(site, {"listen 8443": f"listen 127.0.0.1:{port}", **addresses}))
    else:
        shipped = (kit.PROJECT / "deploy/haproxy/haproxy.cfg").read_text()
        (folder / "haproxy.cfg").write_text(replace_all(shipped, {"bind :8443": f"bind 127.0.0.1:{port}", "stormo-relay": f"relay-{port}", **addresses}))
        (folder / "stats.cfg").write_text(f"global\n    stats socket {folder}/stats.sock\n")
        process = kit.Process(["/usr/sbin/haproxy", "-db", "-f", folder / "haproxy.cfg", "-f", folder / "stats.cfg"], folder / "haproxy.log")
    try:
        with connect(f"https://localhost:{port}", folder) as http:
            kit.eventually(lambda: process.exit_code is not None or is_balanced(http))
            assert process.exit_code is None, process.log.read_text()
            if kind == "haproxy":
                # Until a check has passed, a single failure takes a gateway out.
                kit.eventually(lambda: set(check_states(folder).values()) == {"UP"})
            yield http
    finally:
        process.kill()


def check_states(folder, server="gateway-"):
    """Returns HAProxy's states of the servers with this prefix, by backend and server: `UP`, `UP 7/8` after one failed check, or `DOWN`."""
    with socket.socket(socket.AF_UNIX) as stats:
        stats.connect(str(folder / "stats.sock"))
        stats.sendall(b"show stat\n")
        with stats.makefile() as table:
            return {(row["# pxname"], row["svname"]): row["status"] for row in csv.DictReader(table) if row["svname"].startswith(server)}


def is_balanced(http):
    """Returns whether both gateways get requests and streams, for which HAProxy has separate backends."""
    with contextlib.suppress(httpx.TransportError):
        kinds = [{}, {"Accept": "text/event-stream"}]
        return all({http.get("/ready", headers=kind).headers.get("X-Served-By") for _ in range(2)} == {"g0", "g1"} for kind in kinds)
