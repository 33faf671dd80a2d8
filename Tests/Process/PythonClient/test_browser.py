"""Chromium: a page of another origin with the TypeScript package and a stream ticket, and the gateway's queues page."""

import functools
import http.server
import json
import threading

import httpx
import kit
import pytest
import stormo
from browser import Browser
from test_examples import snippets

PASSWORD = "a password of these tests"
MARKUP = "<img src=x>"


@pytest.fixture(scope="module")
def origin(node_project):
    (node_project / "index.html").write_text('<!doctype html><link rel="icon" href="data:,"><p id="order">waiting</p>')
    files = functools.partial(http.server.SimpleHTTPRequestHandler, directory=node_project)
    with http.server.ThreadingHTTPServer(("127.0.0.1", kit.free_port()), files) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


@pytest.fixture(scope="module")
def gateway(processes, origin):
    """A gateway that demands tokens, and knows a user with grants."""
    processes.restore()
    grants = ["write:queue:page-mail", "read:topic:page-mail", "read:queue:page-view*", "read:schedule:page-mail"]
    flags = [f"--allow={grant}" for grant in grants]
    kit.run(kit.BINARY, "user", "add", "ada", *flags, "--seeds", processes.seeds, input=PASSWORD)
    gateway = kit.Gateway(processes, "--cors-origins", origin)
    kit.eventually(gateway.is_ready)
    yield gateway
    gateway.kill()


@pytest.fixture(scope="module")
def phone():
    with Browser(width=360, height=800) as browser:
        yield browser


def expect(page, selector, texts):
    page.expect(selector, lambda: page.texts(selector), texts)


def test_a_page_of_another_origin_follows_a_watch(phone, origin, gateway, other, name):
    assert httpx.head(f"{gateway.url}/watch?key={name}", trust_env=False).status_code == 401
    other.put(name, {"state": "packed"})
    url = gateway.url + other.stream_ticket(f"/watch?key={name}").path
    phone.open(origin)
    expect(phone, "#order", ["waiting"])
    phone.evaluate(f"const url = {json.dumps(url)};" + snippets("typescript.md", "js"))
    expect(phone, "#order", ["packed"])
    gateway.kill()
    other.put(name, {"state": "shipped"})
    gateway.start()
    expect(phone, "#order", ["shipped"])

    seen = phone.evaluate(f"""import("/node_modules/stormo/dist/index.js").then(async ({{ Client }}) => {{
        const client = new Client("{gateway.url}", {{ token: "{kit.TOKEN}" }});
        await client.lock("{name}", () => client.update("{name}", () => ({{ state: "delivered" }})));
        for await (const event of client.watchKey("{name}")) return event.entry.value.state;
    }})""")
    assert seen == "delivered"
    expect(phone, "#order", ["delivered"])


@pytest.fixture
def queues(other):
    names = ["page-mail", "page-secret", "page-viewed"]
    for name in names:
        other.create_topic(name, partitions=1)
        other.create_queue(name, name, ack_wait=600)
        other.put_schedule(name, name, "nightly", cron="0 3 29 2 *", time_zone="Asia/Tokyo")
        other.publish_later(name, MARKUP, delay=600, id="w" * 100)
        count = 23 if name == "page-mail" else 1
        other.publish_many(name, [stormo.NewRecord(2**63 - 1)] * count)
        other.work(name, lambda job: job.reject(MARKUP), concurrency=count, limit=count)
    other.publish_many("page-mail", map(stormo.NewRecord, [b"running", "later"]))
    running = other.receive("page-mail", wait=30)
    other.nack("page-mail", other.receive("page-mail", wait=30), delay=600, reason="busy")
    yield running
    for name in names:
        other.delete_schedule(name)


def test_the_queues_page_on_a_phone_with_limited_grants(phone, gateway, other, queues):
    def click(selector):
        phone.expect(selector, lambda: phone.on(f"{selector}:not(:disabled)", "checkVisibility()"), True)
        phone.on(selector, "click()")

    def open_queue(name):
        click(f"#queues [data-key={name}] a")
        expect(phone, "#queue:not([hidden]) #queue-name", [name])

    def expect_counts(ready, dead):
        phone.expect("the ready jobs", lambda: phone.texts("#backlog-chart b")[:1], [str(ready)])
        click("#path a")
        expect(phone, "#queues [data-key=page-mail] :is([data-label=Ready], [data-label=Dead])", [str(ready), str(dead)])
        open_queue("page-mail")

    phone.open(f"{gateway.url}/dashboard/api")
    click("nav a[href$=queues]")
    click("[data-page=queues][data-access=needed] #sign-in")
    phone.enter("[name=username]", "ada")
    phone.enter("[name=password]", PASSWORD)
    click("#sign-in-dialog [type=submit]")
    expect(phone, "#queues a", ["page-mail", "page-viewed"])
    phone.messages.clear()
    expect(phone, "#queues [data-key=page-mail] :is([data-label=Ready], [data-label=Dead])", ["0", "23"])
    click("#tabs [data-view=schedules]")
    expect(phone, "#schedules [data-label=Schedule]", ["page-mail"])
    assert "3:00 Asia/Tokyo" in phone.texts("#schedules [data-label=Next]")[0]
    assert phone.evaluate("document.documentElement.scrollWidth") == 360
    assert "secret" not in phone.on("body", "innerHTML")

    click("#tabs [data-view=queues]")
    open_queue("page-mail")
    expect(phone, "#dead [data-label=Reason]", [MARKUP] * 20)
    expect(phone, ":is(#in_flight, #delayed, #scheduled) summary", ["running", '"later"', f'"{MARKUP}"'])
    assert phone.texts("[data-label='Held for']")[0].endswith("s")
    assert phone.texts("#delayed [data-label=Reason]") == ["busy"]
    assert len(phone.texts("#dead [data-label=Died] time[datetime]")) == 20
    assert phone.evaluate("document.documentElement.scrollWidth") == 360

    click("#dead .pager :last-child")
    expect(phone, "#dead summary", [str(2**63 - 1)] * 3)
    click("#dead [data-action=redrive]")
    expect(phone, "#dead [data-action=discard]", ["Discard"] * 2)
    expect_counts(1, 22)
    click("#dead [data-action=discard]")
    click("#confirm")
    expect_counts(1, 21)
    click("#retry-all")
    kit.eventually(lambda: phone.on("#confirmation", "open"))
    other.reject("page-mail", queues, "died during the question")
    click("#confirm")
    expect_counts(22, 1)
    click("#discard-all")
    click("#confirm")
    expect_counts(22, 0)
    expect(phone, "#backlog-chart b", ["22", "0", "1"])
    expect(phone, "#dead .empty", ["There are no dead letters."])
    click("#purge")
    click("#confirm")
    expect_counts(0, 0)
    click("#pause")
    expect(phone, "#pause", ["Resume"])
    assert other.describe_queue("page-mail")["paused"]

    click("#path a")
    open_queue("page-viewed")
    expect(phone, "#dead [data-label=Reason]", [MARKUP])
    assert not phone.evaluate("[...document.querySelectorAll('#queue button, #scheduled')].some((node) => node.checkVisibility())")
    assert "secret" not in phone.on("body", "innerHTML")
    assert phone.messages == []
