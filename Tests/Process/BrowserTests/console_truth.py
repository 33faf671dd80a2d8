"""The console shows what has happened, finds what it shows, and writes only what was edited.

It takes the arguments of console.py.
"""

import base64
import json
import urllib.request
from datetime import datetime

from browser import Browser
from console_kit import (
    ADMIN,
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


def encoded(text):
    return base64.b64encode(text.encode()).decode()


def only_an_acknowledgement_is_green(page):
    create_queue("fates")
    fates = [
        ("Acknowledged", lambda: settle("fates", "ack")),
        ("Purged", lambda: admin("POST", "/queues/fates/purge")),
        ("Skipped", lambda: admin("POST", "/queues/fates/seek", {"offset": 3})),
    ]
    for offset, (label, end) in enumerate(fates):
        publish("fates", offset)
        end()
        page.open(f"search?topic=fates&id=0@{offset}")
        page.shows("#history :is(.passed, [aria-current])", ["Ready", "In flight", label] if offset == 0 else ["Ready", label])
        page.shows("#history [data-level=good] h3 a", ["fates"] if offset == 0 else [])
    page.inspect("skipped")


def a_letter_stands_only_for_its_own_job(page):
    owning = {"topic": "invoices", "owns_topic": True}
    admin("PUT", "/queues/invoices", owning)
    publish("invoices", "invoice-17", key="acme")
    settle("invoices", "reject", reason="unpaid")
    expect("the letter", lambda: admin("GET", "/queues/invoices")["dead"], 1)
    page.search("invoice-17", ["acme"])
    page.shows("#history [aria-current]", ["Dead"])
    admin("DELETE", "/queues/invoices")
    admin("PUT", "/queues/invoices", owning)
    publish("invoices", "invoice-18", key="acme")
    settle("invoices", "ack")
    page.search("invoice-17", ["acme"])
    page.shows("#history :is(h3 a, pre)", ["invoices.dead", '"invoice-17"'])


def shown_text_is_found(page):
    create_queue("texts")
    task = {"body": encoded("[]"), "headers": {"task": "shop.ship", "argsrepr": "('Genève', 7)", "kwargsrepr": "{}"}}
    records = [
        {"key": "city", "value": {"city": 'Zürich "HB"', "value": [1.0, {}]}, "headers": {"value": "a header"}},
        {"key": "task", "value": task},
        {"key": "sqs", "value_base64": encoded(encoded(json.dumps(task)))},
    ]
    admin("POST", "/topics/texts/records", {"records": records})
    shown = r'{"city": "Zürich \"HB\"", "value": [1.0, {}]}'
    page.open("queues?queue=texts")
    page.shows("#ready summary code", [shown, *["shop.ship", "('Genève', 7)"] * 2])
    page.shows("#ready tr:first-child dd", ["city", "a header"])
    page.inspect("tasks")
    page.go("search")
    for text, keys in {"Zürich": ["city"], shown: ["city"], "('Genève', 7)": ["sqs", "task"]}.items():
        page.search(text, keys)
        page.shows("#results mark", [text] * len(keys))
    page.shows("#history [aria-current]", ["Ready"])
    page.inspect("task")


def pasted_lines_are_found(page):
    def paste(text):
        page.browser.enter("#search-field", "")
        return page.browser.evaluate(f"""((clipboardData) => {{
            clipboardData.setData("text", {json.dumps(text)});
            const event = new ClipboardEvent("paste", {{ clipboardData, bubbles: true, cancelable: true }});
            return document.getElementById("search-field").dispatchEvent(event);
        }})(new DataTransfer())""")

    text = '{\r\n  "town": "Bellinzona",\n  "n": 1\n}'
    admin("POST", "/topics/texts/records", {"records": [{"key": "lines", "value_base64": encoded(text)}]})
    assert paste("one  line"), "the browser must paste a single line itself"
    assert not paste(text)
    page.holds("#search-field", '"town": "Bellinzona",')
    page.search(page.browser.on("#search-field", "value"), ["lines"])


def delay_a_job_beyond_retention():
    create_queue("brief")
    publish("brief", "outlasting", key="copy")
    settle("brief", "nack", delay_sec=3600)
    admin("PUT", "/topics/brief", {"retention_ms": 1000})


def a_queues_copy_is_found(page):
    expect("retention", lambda: admin("GET", "/topics/brief")["partitions"][0]["first_offset"], 1)
    page.go("search")
    page.search("outlasting", ["copy"])
    page.shows("#history [aria-current]", ["Delayed"])


def stored_flags():
    request = urllib.request.Request(f"{URL}/kv/flags", headers={"Authorization": f"Bearer {ADMIN}"})
    with urllib.request.urlopen(request, timeout=60) as response:
        return response.read().decode().partition('"value":')[2].rpartition(',"version"')[0]


def a_key_keeps_its_bytes_and_expiry(page):
    def expiry():
        return datetime.fromisoformat(admin("GET", "/kv/flags")["expires_at"]).timestamp()

    text = ' {"tiers":{"100":"g\\u00f6ld","10":1.0},\r\n"none":[],"on":false}\r\n'
    admin("PUT", "/kv/flags", {"value_base64": encoded(text), "ttl": 3600})
    before = expiry()
    page.open("keys?key=flags")
    page.holds("#editor textarea", text.replace("\r", ""))
    expect("an editor that has been open for a while", lambda: page.browser.evaluate("performance.now() > 6000"), True)
    version = page.browser.texts("#version")
    page.submit("#editor", value=text.replace("false", "true"))
    expect("the bytes", stored_flags, text.replace("false", "true"))
    assert abs(expiry() - before) < 3, f"the expiry has moved by {expiry() - before} s"
    expect("the new version", lambda: page.browser.texts("#version") != version, True)
    page.click("#indent")
    page.holds("#editor textarea", '{\n  "tiers": {\n    "100": "g\\u00f6ld",\n    "10": 1.0\n  },\n  "none": [],\n  "on": true\n}')
    page.submit("#editor", ttl="")
    expect("the removed expiry", lambda: admin("GET", "/kv/flags").get("expires_at"), None)


def a_password_restores_no_role(page):
    def bea():
        return next(user for user in admin("GET", "/users")["items"] if user["name"] == "bea")

    admin("PUT", "/users/bea", {"role": "admin", "password": USER_PASSWORD})
    page.go("access")
    page.click("[data-key=bea] [data-action=Edit]")
    demoted = admin("PUT", "/users/bea", {"role": "client"})
    page.submit("#account", password="another long password")
    page.shows("#account .form-error", ["bea has changed meanwhile, so nothing was saved. Cancel, and edit it again."])
    assert bea() == demoted
    page.click("#account .cancel")
    page.shows("[data-key=bea] .chip", ["client"])
    page.click("[data-key=bea] [data-action=Edit]")
    page.submit("#account", password="another long password")
    page.shows("dialog[open]", [])
    assert bea()["role"] == "client" and bea()["password_since"] != demoted["password_since"]


def main():
    delay_a_job_beyond_retention()
    with Browser(1280, 800) as browser:
        page = Console(browser, URL, "admin")
        page.sign_in(PASSWORD)
        only_an_acknowledgement_is_green(page)
        a_letter_stands_only_for_its_own_job(page)
        shown_text_is_found(page)
        pasted_lines_are_found(page)
        a_key_keeps_its_bytes_and_expiry(page)
        a_password_restores_no_role(page)
        a_queues_copy_is_found(page)


main()
