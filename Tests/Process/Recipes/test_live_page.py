"""The files of the guide's "A live page", in Chromium behind the shipped HAProxy file and two gateways."""

import contextlib
import re
import sys

import httpx
import kit
import proxies
import pytest
from browser import Browser
from test_examples import GUIDE, snippets

PAGE = "live-page.md"
# Counts the connections of the page's streams, and the streams that the browser gives up after an error status.
SPY = """window.counts = { connections: 0, abandoned: 0 };
window.EventSource = class extends EventSource {
    constructor(url) {
        super(url);
        this.addEventListener("open", () => (counts.connections += 1));
        this.addEventListener("error", () => (counts.abandoned += this.readyState === EventSource.CLOSED));
    }
};"""


class Shop:
    """The guide's setup, and its files in the cluster's folder."""

    def __init__(self, cluster):
        self.cluster, self.folder, self.port = cluster, cluster.folder, kit.free_port()
        self.url = f"http://127.0.0.1:{self.port}"
        proxies.use_https(cluster, "--cors-origins", self.url)
        setup = f'stormo() {{ "{kit.BINARY}" "$@" --seeds {cluster.seeds}; }}\n{snippets(PAGE, "sh")}printenv SHOP_TOKEN'
        self.token = kit.run("bash", "-ec", setup).split()[-1]
        orders, self.server = re.findall(r"^```python\n(.*?)^```", (GUIDE / PAGE).read_text(), re.DOTALL | re.MULTILINE)
        addresses = {"https://n1:8080": cluster.urls[0], "https://n2:8080": cluster.urls[1]}
        (self.folder / "orders.py").write_text(proxies.replace_all(orders, addresses))
        (self.folder / "order.html").write_text(snippets(PAGE, "html"))
        kit.eventually(lambda: all(self._knows_token(url) for url in cluster.urls))

    def _knows_token(self, url):
        with proxies.connect(url, self.folder) as http:
            return http.get("/topics/order-steps", headers={"Authorization": f"Bearer {self.token}"}).is_success

    def call(self, expression):
        """Evaluates a call of orders.py in a process of its own, as a warehouse would."""
        script = f"import orders; print(orders.{expression})"
        return kit.run(sys.executable, "-c", script, cwd=self.folder, env=kit.ENVIRONMENT | {"SHOP_TOKEN": self.token}).strip()

    def _is_serving(self):
        with contextlib.suppress(httpx.TransportError):
            return httpx.get(self.url, trust_env=False).status_code == 404

    @contextlib.contextmanager
    def visit(self, ticket_seconds=600):
        """Places an order, and yields its customer."""
        self.cluster.restore()
        with contextlib.ExitStack() as stack:
            proxy = stack.enter_context(proxies.running("haproxy", self.folder, [gateway.port for gateway in self.cluster.gateways]))
            own = {"https://live.shop.example": str(proxy.base_url), "8000": str(self.port), "ttl=600": f"ttl={ticket_seconds}"}
            (self.folder / "shop.py").write_text(proxies.replace_all(self.server, own))
            server = kit.Process(["env", "-C", self.folder, sys.executable, "shop.py"], self.folder / "shop.log", SHOP_TOKEN=self.token)
            stack.callback(server.kill)
            kit.eventually(self._is_serving)
            yield Customer(self, stack.enter_context(Browser(flags=proxies.BROWSER_FLAGS)), proxy)


class Customer:
    def __init__(self, shop, page, proxy):
        self.shop, self.page, self.proxy = shop, page, proxy
        self.order, self.steps = shop.call("place_order()"), ["placed"]
        self.url = f"{shop.url}/orders/{self.order}"
        page.before_each_page(SPY)
        page.open(self.url)
        self.expect_steps()

    def add_step(self, step):
        self.shop.call(f"add_step({self.order!r}, {step!r})")
        self.steps.append(step)

    def expect_steps(self):
        self.page.expect("the page", lambda: self.page.texts("#steps li, #status"), [*self.steps, "Live"])

    def count(self, what):
        return self.page.evaluate(f"counts.{what}")


@pytest.fixture(scope="module")
def shop(cluster):
    return Shop(cluster)


def test_each_step_is_shown_once_while_gateways_die(shop, cluster):
    with shop.visit() as customer:
        shop.call("place_order()")
        customer.add_step("<b>paid</b>")
        shop.call(f"add_step({customer.order!r}, '<b>paid</b>')")
        customer.expect_steps()

        # One of the two has the stream.
        for gateway, step in zip(cluster.gateways, ("packed", "shipped"), strict=True):
            gateway.kill()
            customer.add_step(step)
            customer.expect_steps()
            cluster.restore()
            kit.eventually(lambda: proxies.is_balanced(customer.proxy))
        assert customer.count("connections") > 1

        # Without a gateway the proxy responds with 503.
        abandoned = customer.count("abandoned")
        for gateway in cluster.gateways:
            gateway.kill()
        kit.eventually(lambda: customer.count("abandoned") > abandoned)
        assert customer.page.texts("#status") == ["Reconnecting"]
        cluster.restore()
        customer.add_step("delivered")
        customer.expect_steps()

        customer.page.open(customer.url)
        customer.expect_steps()


def test_a_ticket_opens_one_order_and_is_replaced_when_it_expires(shop):
    with shop.visit(ticket_seconds=5) as customer:
        url = httpx.get(f"{customer.url}/ticket", trust_env=False).text
        del customer.proxy.headers["Authorization"]
        for forged in (url.replace(customer.order, "0" * 32), url.replace(f"key={customer.order}&", "")):
            with customer.proxy.stream("GET", forged) as response:
                assert response.status_code == 401
        assert httpx.get(f"{shop.url}/orders/{'0' * 32}/ticket", trust_env=False).status_code == 404

        kit.eventually(lambda: customer.count("abandoned"))
        customer.add_step("paid")
        customer.expect_steps()


def test_the_page_starts_over_after_a_reset(shop):
    with shop.visit() as customer:
        assert customer.proxy.delete("/topics/order-steps").is_success
        assert customer.proxy.put("/topics/order-steps", json={"partitions": 1}).is_success
        customer.steps.clear()
        customer.add_step("paid")
        customer.expect_steps()
