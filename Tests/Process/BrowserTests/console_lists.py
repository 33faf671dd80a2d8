"""The console's long lists, for a team that has only queues and for an administrator on a phone.

It takes the arguments of console.py.
"""

from browser import Browser
from console_kit import (
    PASSWORD,
    URL,
    USER_PASSWORD,
    Console,
    admin,
    create_queue,
    expect,
    publish,
    settle,
)

QUEUES = [f"team.{number:02}" for number in range(23)]


def fill():
    """The last queue has a dead letter, and the one before it is paused with 25 jobs."""
    admin("PUT", "/users/tim", {"grants": ["view:queue:team.*"], "password": USER_PASSWORD})
    for name in QUEUES:
        create_queue(name)
    publish("team.22", "a broken parcel", key="broken")
    settle("team.22", "reject", reason="no address")
    publish("team.21", *[f"parcel-{number}" for number in range(3)])
    admin("PATCH", "/queues/team.21", {"paused": True})
    publish("team.21", *[f"parcel-{number}" for number in range(3, 25)])
    keys = [*(f"web/cart/{number}" for number in range(300)), "web/motd", "web/session:1"]
    admin("POST", "/kv/batch/write", {"writes": [{"key": key, "value": 1} for key in keys]})


def filter_and_sort_queues(page):
    page.shows("#queues a", ["team.22", "team.21", *QUEUES[:18]])
    page.inspect("many-queues")
    page.click("#queues .pager button:last-child")
    page.shows("#queues a", QUEUES[18:21])
    page.browser.enter("#queues [name=filter]", "M.2")
    page.browser.enter("#queues [name=sort]", "ready")
    page.shows("#queues a", ["team.21", "team.20", "team.22"])
    page.click("#queues [data-key='team.22'] a")
    page.shows("#dead summary, #queues a", ['"a broken parcel"'])
    assert page.browser.on("#queue-name", "getBoundingClientRect().bottom + scrollY") < 300
    page.inspect("one-queue")
    page.browser.evaluate("history.back()")
    page.shows("#queues a", ["team.21", "team.20", "team.22"])
    page.holds("#queues [name=filter]", "M.2")


def as_team(page):
    page.enter_password("/", USER_PASSWORD)
    expect("the first page", lambda: page.browser.on("[data-page=queues]", "dataset.connection"), "live")
    page.shows(".top nav a:not([hidden]), #problems p", ["Search", "Queues", "API"])
    filter_and_sort_queues(page)
    page.go("search")
    page.search("parcel-24", ["0@24"])
    page.search("broken parcel", ["broken"])
    page.shows("#history [aria-current]", ["Dead"])
    page.search("team.2", QUEUES[20:])
    page.inspect("names")


def page_through_a_topic(page):
    def shows_offsets(offsets):
        page.shows("#records [data-label=History]", [f"0@{offset}" for offset in reversed(offsets)])

    page.open("topics?filter=team.2&sort=records")
    page.shows("#topics a", ["team.21", "team.22", "team.22.dead", "team.20"])
    page.inspect("many-topics")
    page.click("#topics a")
    shows_offsets(range(5, 25))
    page.click("#records .pager button:last-child")
    shows_offsets(range(5))
    # Pausing the queue has put a second between the two publishes.
    times = [page.browser.on(f"#records [data-key='0@{offset}'] time", "dateTime") for offset in (2, 3)]
    middle = page.browser.evaluate(f"new Date((Date.parse('{times[0]}') + Date.parse('{times[1]}')) / 2).toJSON()")
    page.open(f"topics?topic=team.21&before={middle}")
    shows_offsets(range(3))
    page.inspect("before")
    page.submit("#filter", before="2020-01-01T00:00")
    page.shows("#records .empty:not([hidden])", ["No record was found."])


def as_administrator(page):
    page.sign_in(PASSWORD)
    page.search("team.07", ["team.07", "team.07"])
    page.open("queues?filter=team")
    filter_and_sort_queues(page)
    page.click("#tabs [data-view=schedules]")
    page.shows("main > section:not([hidden]) h2", ["Schedules"])
    page_through_a_topic(page)
    page.open("keys?prefix=web/")
    page.shows("#keys a", ["cart/", "session:", "motd"])
    page.inspect("folders")


def main():
    fill()
    with Browser(1280, 800) as browser:
        as_team(Console(browser, URL, "tim"))
    with Browser(390, 800) as browser:
        as_administrator(Console(browser, URL, "admin"))


main()
