"""Twenty tabs of the pages that hold a stream, in one Chromium at one gateway, to which it opens six connections at most."""

from datetime import UTC, datetime

import httpx
import kit
import pytest
from browser import Browser

FLEET, ENERGY = "/dashboard", "/dashboard/energy?view=live"
TABS = 20
# Records the streams that a page opens, and counts the lists of drones that it has received.
SPY = """{
    const original = fetch;
    window.streams = [];
    window.lists = 0;
    window.fetch = (url, options) => {
        const headers = new Headers(options?.headers);
        if (headers.get("Accept") === "text/event-stream") streams.push({ signal: options.signal, after: headers.get("Last-Event-ID") });
        return original(url, options).finally(() => (lists += new URL(url, location).pathname === "/drones"));
    };
}"""


@pytest.fixture(scope="module")
def gateway(cluster):
    detector = kit.Process([kit.BINARY, "agent", "detector", "--seeds", cluster.seeds], cluster.folder / "detector.log")
    with httpx.Client(base_url=cluster.urls[0], trust_env=False, timeout=30) as http:
        yield http
    detector.kill()


@pytest.fixture
def browser():
    # Small windows are quick to draw in software.
    with Browser(800, 500) as browser:
        yield browser


def expect_state(browser, state):
    browser.expect("the connection", lambda: browser.on("body", "dataset.connection"), state)


def open_tab(browser, gateway, path):
    tab = browser.new_tab()
    browser.before_each_page(SPY)
    browser.open(str(gateway.base_url.join(path)))
    expect_state(browser, "live")
    return tab


def open_streams(browser):
    return browser.evaluate("streams.filter(({ signal }) => !signal.aborted).length")


def hide(browser, tab):
    browser.new_tab()
    browser.use_tab(tab)
    expect_state(browser, "paused")
    assert browser.texts("#connection-label") == ["Paused"]


def add_drone(gateway, name):
    gateway.put(f"/drones/{name}", json={"type": "light", "position": {"lat": 41.9, "lon": 12.5}, "battery": 100}).raise_for_status()


def test_twenty_tabs_become_live_and_only_the_visible_one_holds_a_stream(browser, gateway):
    tabs = [open_tab(browser, gateway, (FLEET, ENERGY)[number % 2]) for number in range(TABS)]
    browser.show_tab(tabs[0])
    expect_state(browser, "live")
    assert open_streams(browser) == 1
    for tab in tabs[1:]:
        browser.use_tab(tab)
        expect_state(browser, "paused")
        assert open_streams(browser) == 0


def test_the_fleet_keeps_its_stream_while_visible_and_catches_up_after_hiding(browser, gateway):
    tab = open_tab(browser, gateway, FLEET)
    add_drone(gateway, "seen")
    browser.expect("the drones", lambda: browser.on("body", "dataset.drones"), "1")
    assert (browser.evaluate("streams.length"), open_streams(browser)) == (1, 1)

    hide(browser, tab)
    add_drone(gateway, "missed")
    assert (browser.evaluate("streams.length"), open_streams(browser)) == (1, 0)
    browser.evaluate("""lists = 0; new MutationObserver(() => {
        if (document.body.dataset.connection === "live") window.listsWhenLive ??= lists;
    }).observe(document.body, { attributeFilter: ["data-connection"] })""")
    browser.show_tab(tab)
    expect_state(browser, "live")
    assert browser.evaluate("listsWhenLive") > 0, "the page called its old drones live"
    browser.expect("the drones", lambda: browser.on("body", "dataset.drones"), "2")


def test_a_hidden_energy_tab_counts_alerts_in_its_title_and_resumes_where_it_stopped(browser, gateway):
    tab = open_tab(browser, gateway, ENERGY)
    hide(browser, tab)

    def is_counted():
        # The detector may start after the first readings.
        reading = {"floor": 3, "kw": 1, "volts": 150, "timestamp": datetime.now(UTC).isoformat(timespec="milliseconds")}
        gateway.post("/readings", json=reading).raise_for_status()
        return browser.evaluate("document.title")

    browser.expect("the title", is_counted, "(1) Energy · Stormo")
    assert (browser.on("body", "dataset.connection"), open_streams(browser)) == ("paused", 0)
    browser.show_tab(tab)
    expect_state(browser, "live")
    # No event came before the tab was hidden, so this is the position at which its first stream opened.
    assert browser.evaluate("streams.map(({ after }) => after !== null)") == [False, True]
    browser.expect("the replayed event", lambda: browser.texts("#connection-detail") != ["no event yet"], True)
    browser.expect("the alerts", lambda: len(browser.texts("#alerts li")), 1)
