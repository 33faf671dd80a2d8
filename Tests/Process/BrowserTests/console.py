#!/usr/bin/env python3
"""Performs the console's five commonest tasks in headless Chromium.

    console.py http://127.0.0.1:8080 ADMIN_PASSWORD [SCREENSHOT_DIRECTORY]

An administrator works in a wide window. A limited user then works on a phone, behind a proxy's path prefix. Last, a page on
another port tries to use the administrator's cookie.
"""

import base64
import contextlib
import http.client
import json
import threading
import urllib.parse
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from browser import Browser
from console_kit import (
    PASSWORD,
    URL,
    USER_PASSWORD,
    Console,
    admin,
    call,
    expect,
    receipts,
    settle,
)

PREFIX = "/stormo"
MARKUP = "<img src=x onerror=alert(1)>"
GRANTS = ["write:topic:orders", "write:queue:billing", "view:queue:shipping", "write:key:shop/*", "read:lock:shop/*"]


class PrefixProxy(BaseHTTPRequestHandler):
    """Serves the gateway under PREFIX, and nothing else."""

    def forward(self):
        if not self.path.startswith(PREFIX + "/"):
            self.send_error(404)
            return
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        with contextlib.closing(http.client.HTTPConnection(urllib.parse.urlsplit(URL).netloc)) as gateway:
            gateway.request(self.command, self.path.removeprefix(PREFIX), body or None, dict(self.headers))
            response = gateway.getresponse()
            # The browser drops its requests when it leaves a page.
            with contextlib.suppress(ConnectionError):
                self.send_response_only(response.status)
                for name, value in response.getheaders():
                    self.send_header(name, value)
                self.end_headers()
                self.wfile.write(response.read())

    do_GET = do_PUT = do_POST = do_DELETE = do_PATCH = forward

    def log_message(self, *_):
        pass


class RewritingProxy(PrefixProxy):
    """Replaces `Host`, as nginx does by default."""

    def parse_request(self):
        if is_parsed := super().parse_request():
            self.headers.replace_header("Host", urllib.parse.urlsplit(URL).netloc)
        return is_parsed


class ForeignPage(BaseHTTPRequestHandler):
    """A form that purges a queue. It is of the gateway's site, so the browser sends the cookie."""

    def do_GET(self):
        self.send_response_only(200)
        self.send_header("Content-Type", "text/html")
        self.end_headers()
        self.wfile.write(f'<form id="foreign" method="post" action="{URL}/queues/guarded/purge"></form>'.encode())


class Server(ThreadingHTTPServer):
    # The browser opens more connections at once than the default of 5.
    request_queue_size = 128


@contextlib.contextmanager
def serving(handler):
    with Server(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


def fill():
    """The order 1042 is dead in `billing`, acknowledged in `mail`, in flight in `shipping`, and waits in `warehouse`."""
    for topic in ("orders", "payroll"):
        admin("PUT", f"/topics/{topic}", {"partitions": 1})
    orders = [{"key": f"customer-{17 + n % 3}", "value": {"order": f"order-{1042 + n}", "total": 59.9 + n}} for n in range(6)]
    odd = [{"value": MARKUP}, {"value_base64": base64.b64encode(bytes(range(256))).decode()}, {"value": "x" * 1_000_000}]
    admin("POST", "/topics/orders/records", {"records": [*orders, *odd, {"value": "reminder-1", "delay_sec": 3600}]})
    admin("POST", "/topics/payroll/records", {"records": [{"value": "confidential-salary"}]})
    for queue in ("billing", "mail", "shipping", "warehouse"):
        admin("PUT", f"/queues/{queue}", {"topic": "orders", "ack_wait_sec": 900, "ordered": queue == "shipping"})
    admin("POST", "/groups/analytics/seek", {"topic": "orders", "offset": 4})
    worker = admin("PUT", "/tokens/packer", {"grants": ["read:queue:shipping"]})["token"]
    settle("mail", "ack")
    fail_in_billing()
    expect("the token", lambda: call("GET", "/session", token=worker)["username"], "packer")
    call("POST", "/queues/shipping/receive", {"max": 4, "wait_ms": 20_000}, worker)
    values = {"shop/currency": "EUR", "shop/limits": {"id": 2**63 - 1}, "shop/banner": MARKUP, "payroll/rate": "confidential-rate"}
    for key, value in values.items():
        admin("PUT", f"/kv/{key}", {"value": value})
    for lock in ("shop/export", "payroll/confidential-run"):
        admin("POST", "/lock/acquire", {"name": lock, "owner": "exporter-1", "ttl": 900})


def fail_in_billing():
    """A redriven job may come after the others."""
    held = {}
    expect("the job", lambda: held.update(receipts("billing")) or "0@0" in held, True)
    admin("POST", "/queues/billing/reject", {"receipts": [held.pop("0@0")], "reason": "card declined: insufficient funds"})
    if held:
        admin("POST", "/queues/billing/release", {"receipts": list(held.values())})


def find_and_retry_a_job(page, readers, states):
    page.search("order-1042", ["customer-17"])
    page.shows("#history > li:not(:first-child) h3 > :first-child:is(a)", readers)
    page.shows("#history [aria-current]", states)
    page.shows("#history blockquote", ["card declined: insufficient funds"])
    page.shows("#history [data-key=shipping] p strong", ["packer"])
    page.inspect("history")
    page.click("#history [data-action=redrive]")
    page.shows("#history [data-key=billing] [aria-current]", ["Ready"])
    fail_in_billing()
    page.search("0@3", ["customer-17"])
    page.shows("#history [data-key=shipping] :is([aria-current], p a)", ["Blocked", "0@0"])
    page.search("shop/cur", ["shop/currency"])
    page.search("confidential-salary", ["0@0"] if page.name == "admin" else [])
    page.search(json.dumps(MARKUP), ["0@6"])
    page.shows("#history pre", [json.dumps(MARKUP)])
    page.inspect("markup")


def edit_a_key(page):
    page.go("keys")
    page.submit("#browse")
    page.click("#keys a.folder[href*=shop]")
    page.shows("#keys a:not(.folder)", ["banner", "currency", "limits"])
    page.inspect("folder")
    page.click("#tabs [data-view=locks]")
    page.shows("#locks [data-label=Holder]", ["exporter-1"])
    page.click("#tabs [data-view=keys]")
    page.click("#keys a[href*=limits]")
    expect("the digits", lambda: str(2**63 - 1) in page.browser.on("#editor textarea", "value"), True)
    page.browser.enter("#editor textarea", '{"id": 1}')
    admin("PUT", "/kv/shop/limits", {"value": {"id": 2**63 - 1, "by": "another", "price": 10.0}})
    page.submit("#editor")
    page.shows("#editor .form-error", ["Another client has written this key meanwhile, so nothing was changed."])
    page.click("#reload")
    expect("the other write", lambda: "another" in page.browser.on("#editor textarea", "value"), True)
    expect("the number as it was written", lambda: '"price": 10.0' in page.browser.on("#editor textarea", "value"), True)
    page.inspect("keys")
    page.submit("#editor", value=json.dumps({"id": 2**63 - 1, "by": page.name}))
    expect("the edit", lambda: admin("GET", "/kv/shop/limits")["value"], {"id": 2**63 - 1, "by": page.name})
    admin("PUT", "/kv/shop/old", {"value": 1})
    page.click("#path a:last-child")
    page.click("#keys a[href*=old]")
    expect("the editor", lambda: page.browser.on("#editor [name=key]", "value"), "shop/old")
    page.click("#delete")
    page.click("#confirm")
    page.shows("#keys a:not(.folder)", ["banner", "currency", "limits"])


def publish_and_follow(page, topics):
    page.go("topics")
    page.shows("#topics a", topics)
    page.click("#topics a[href$=orders]")
    page.shows("#delayed summary", ['"reminder-1"'])
    page.click("#publish")
    page.submit("#record", key=f"by-{page.name}", format="text", value=MARKUP)
    page.shows("#records tbody tr:first-child :is(summary, [data-label=Key])", [MARKUP, f"by-{page.name}"])
    page.inspect("topics")
    page.submit("#filter", by="key", text="customer-18")
    page.shows("#records [data-label=History]", ["0@4", "0@1"])


def inspect_a_queue(page):
    page.go("queues")
    page.click("#queues [data-key=shipping] a")
    page.shows("#workers strong", ["packer"])
    page.shows("#workers a", ["0@0", "0@1", "0@2", "0@6"])
    page.shows("#ready tbody tr:first-child a", ["0@3"])
    page.shows("#unattended:not([hidden])", [])
    page.inspect("queue")
    page.click("#path a")
    page.shows("#queues [data-key=shipping] :is(a, .chip)", ["shipping"])
    page.inspect("queues")


def manage_access(page):
    page.go("access")
    page.click("#new-users")
    page.submit("#account", name="ada", grants="\n".join(GRANTS), password=USER_PASSWORD)
    page.shows("#users [data-key=ada] .grant", sorted(GRANTS))
    page.click("#new-tokens")
    page.submit("#account", name="shop", grants="publish:topic:orders")
    expect("the token's secret", lambda: page.browser.on("#secret", "open"), True)
    token = page.browser.texts("#secret-text")[0]
    expect("the token", lambda: call("GET", "/session", token=token)["username"], "shop")
    page.click("#secret button")
    page.shows("#tokens strong", ["packer", "shop"])
    page.inspect("access")
    page.click("#tokens [data-key=shop] [data-action=Revoke]")
    page.click("#confirm")
    expect("the revoked token", lambda: call("GET", "/session", token=token)["username"], None)


def as_administrator():
    with Browser(1280, 800) as browser:
        page = Console(browser, URL, "admin")
        page.sign_in(PASSWORD)
        page.inspect("search")
        readers = ["billing", "mail", "shipping", "warehouse"]
        find_and_retry_a_job(page, readers, ["Dead", "Acknowledged", "In flight", "Ready"])
        edit_a_key(page)
        publish_and_follow(page, ["billing.dead", "orders", "payroll"])
        manage_access(page)
        inspect_a_queue(page)
        page.shows("#queues [data-key=warehouse] .chip", ["no worker"])
        page.go("cluster")
        page.shows("#backup", ["No backup has been saved."])
        page.inspect("cluster")


def as_limited_user():
    with serving(PrefixProxy) as proxy, Browser(390, 800) as browser:
        page = Console(browser, proxy + PREFIX, "ada")
        page.sign_in(USER_PASSWORD)
        find_and_retry_a_job(page, ["billing", "shipping"], ["Dead", "In flight"])
        edit_a_key(page)
        publish_and_follow(page, ["orders"])
        inspect_a_queue(page)
        page.shows(".top nav a:not([hidden])", ["Search", "Keys", "Topics", "Queues", "API"])
        page.open("access?from=a-link")
        page.shows("#problems strong", ["Only an administrator can see users and tokens."])
        page.inspect("access")
        assert not any("status of 403" in message for message in browser.messages), browser.messages


def from_another_origin():
    admin("PUT", "/queues/guarded", {"topic": "guarded", "owns_topic": True})
    admin("POST", "/topics/guarded/records", {"records": [{"value": 1}]})
    with serving(RewritingProxy) as proxy, serving(ForeignPage) as foreign, Browser() as browser:
        Console(browser, proxy + PREFIX, "admin").sign_in(PASSWORD)
        browser.open(foreign)
        expect("the foreign page", lambda: browser.on("#foreign", "method"), "post")
        browser.evaluate(f"fetch('{URL}/queues/guarded/purge', {{method: 'POST', mode: 'no-cors', credentials: 'include'}}).catch(() => null)")
        assert admin("GET", "/queues/guarded")["ready"] == 1, "a foreign script has purged the queue"
        browser.on("#foreign", "submit()")
        expect("the form's refusal", lambda: "origin_not_allowed" in (browser.on("body", "textContent") or ""), True)
        assert admin("GET", "/queues/guarded")["ready"] == 1, "a foreign form has purged the queue"

        browser.open(f"{proxy}{PREFIX}/dashboard/search/")
        expect("the session", lambda: browser.on("body", "dataset.access"), "given")
        status = browser.evaluate(f"fetch('{PREFIX}/queues/guarded/purge', {{method: 'POST'}}).then((response) => response.status)")
        assert status == 204, f"the console behind a proxy gets {status}"


fill()
as_administrator()
as_limited_user()
from_another_origin()
