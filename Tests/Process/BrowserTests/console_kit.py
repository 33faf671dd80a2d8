"""The gateway and the pages as the console's tests use them. It reads the arguments of console.py."""

import json
import os
import sys
import urllib.request

from browser import Browser
from dashboards import SIGN_IN, is_fault

URL, PASSWORD = sys.argv[1:3]
SCREENSHOTS = sys.argv[3] if len(sys.argv) > 3 else None
USER_PASSWORD = "correct horse battery"
expect = Browser.expect


def call(method, path, body=None, token=None):
    headers = {"Content-Type": "application/json"} | ({"Authorization": f"Bearer {token}"} if token else {})
    data = None if body is None else json.dumps(body).encode()
    with urllib.request.urlopen(urllib.request.Request(URL + path, data, headers, method=method), timeout=60) as response:
        return json.loads(response.read() or "null")


ADMIN = call("POST", "/login", {"username": "admin", "password": PASSWORD})["token"]


def admin(method, path, body=None):
    return call(method, path, body, ADMIN)


def publish(topic, *values, key=None):
    admin("POST", f"/topics/{topic}/records", {"records": [{"key": key, "value": value} for value in values]})


def create_queue(name, **settings):
    admin("PUT", f"/topics/{name}", {"partitions": 1})
    admin("PUT", f"/queues/{name}", {"topic": name, **settings})


def settle(queue, verb, **members):
    """Receives the ready jobs, and settles them all in the same way."""
    admin("POST", f"/queues/{queue}/{verb}", {"receipts": list(receipts(queue).values()), **members})


def receipts(queue):
    messages = admin("POST", f"/queues/{queue}/receive", {"max": 20, "wait_ms": 20_000})["messages"]
    return {message["id"]: message["receipt"] for message in messages}


class Console:
    def __init__(self, browser, url, name):
        self.browser, self.url, self.name = browser, url, name

    def enter_password(self, path, password):
        self.browser.open(self.url + path)
        expect("the page", lambda: self.browser.on("body", "dataset.ready"), "yes")
        self.browser.evaluate(SIGN_IN % (json.dumps(self.name), json.dumps(password)))

    def sign_in(self, password):
        self.enter_password("/dashboard/search/", password)
        expect("the session", lambda: self.browser.on("body", "dataset.access"), "given")
        self.shows("#intro:not([hidden]) h1", ["Where is my message?"])

    def open(self, address):
        self.browser.on("body", "removeAttribute('data-connection')")
        self.browser.open(f"{self.url}/dashboard/{address}")
        expect(address, lambda: self.browser.on("body", "dataset.connection"), "live")

    def go(self, page):
        self.click(f".top nav a[href$={page}]")
        expect(page, lambda: self.browser.on(f"[data-page={page}]", "dataset.connection"), "live")

    def click(self, selector):
        """The check and the click are one step, because a table may replace its rows in between."""
        node = f"document.querySelector({json.dumps(f'{selector}:not(:disabled)')})"
        script = f"((node) => node?.checkVisibility() === true && (node.click(), true))({node})"
        expect(selector, lambda: self.browser.evaluate(script), True)

    def submit(self, form, **fields):
        for name, value in fields.items():
            self.browser.enter(f"{form} [name={name}]", value)
        self.browser.on(form, "requestSubmit()")

    def shows(self, selector, texts):
        expect(f"{self.name}: {selector}", lambda: self.browser.texts(selector), texts)

    def holds(self, selector, value):
        expect(f"{self.name}: {selector}", lambda: self.browser.on(selector, "value"), value)

    def search(self, text, results):
        self.browser.enter("#search-field", text)
        self.browser.on("#search-form", "requestSubmit()")
        expect(f"the search for {text}", lambda: self.browser.on("#search:not([hidden])", "dataset.state"), "done")
        self.shows("#results strong", results)

    def inspect(self, name):
        """Checks what must hold on every page, and takes its picture."""
        browser = self.browser
        if SCREENSHOTS:
            browser.screenshot(os.path.join(SCREENSHOTS, f"{name}-{self.name}.png"), whole_page=True)
        assert browser.evaluate("document.documentElement.scrollWidth <= innerWidth"), f"{name} is wider than its window"
        assert browser.on("main img", "src") is None, "a value became markup"
        assert self.name == "admin" or "confidential" not in browser.on("body", "innerHTML")
        assert [message for message in browser.messages if is_fault(message)] == [], browser.messages
