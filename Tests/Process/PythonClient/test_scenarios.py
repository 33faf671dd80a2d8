"""Runs the table of scenarios against both packages."""

import contextlib
import itertools
import re
import time
from datetime import UTC, datetime

import drivers
import httpx
import kit
import pytest
import stormo
import variants
from scenarios import AnyOrder, table

RUNTIMES = {"node": ["node"], "deno": ["deno", "run", "--allow-net=127.0.0.1"]}
SHELLS = {
    "sync": stormo.Client,
    "asyncio": kit.Blocking,
    "subclasses": variants.WithSubclasses,
    "shared": variants.Crowded,
    "shared subclasses": variants.CrowdedWithSubclasses,
}
# Each package runs the whole table. Its second runtime differs only in how it runs handlers, or in its `fetch`.
SELECTIONS = {"sync": "", "node": "", "asyncio": "^a worker|^a stream of one key", "deno": "values|lost response|another gateway"}
# Only gets, puts, deletes and publishes share requests, and the scenarios with time limits add no kind of argument.
SHARING = "values|conditions|mistakes|^transactions|lost response|another gateway|owns"
SELECTIONS |= {"subclasses": "^(?!.*(time limit|died|renews))", "shared": SHARING, "shared subclasses": SHARING}
RUNS = [(title, package) for title in table("") for package, words in SELECTIONS.items() if re.search(words, title)]


class World:
    """The steps that change a client's surroundings."""

    def __init__(self, cluster, proxy, driver):
        self._cluster, self._driver = cluster, driver
        proxy.loses = True
        self._urls = {"first": cluster.urls[0], "second": cluster.urls[1], "lossy": proxy.url}

    def use(self, *gateways, token=kit.TOKEN, **options):
        urls = [self._urls[name] for name in gateways]
        assert self._driver.perform("connect", [urls], {"token": token, **options}) == {"gives": None}

    def keep_time(self, name):
        """Keeps a time that lies clearly between the records of the steps before and after."""
        time.sleep(0.2)
        self._driver.perform("value", [datetime.now(UTC)], {}, name)
        time.sleep(0.2)

    def kill_first_gateway(self):
        self._cluster.gateways[0].kill()

    def break_lock(self, kept):
        body = {name: self._driver.perform("value", [drivers.Kept(kept, name)], {})["gives"] for name in ("name", "token")}
        httpx.post(f"{self._cluster.urls[1]}/lock/release", json=body, trust_env=False).raise_for_status()


def matches(found, expected):
    match expected:
        case dict():
            return isinstance(found, dict) and all(matches(found.get(name), member) for name, member in expected.items())
        case list():
            return isinstance(found, list) and len(found) == len(expected) and all(map(matches, found, expected))
        case AnyOrder():
            return any(matches(found, list(order)) for order in itertools.permutations(expected.items))
        case re.Pattern():
            return isinstance(found, str) and expected.search(found)
    return expected is ... or (found == expected and type(found) is type(expected))


@pytest.mark.parametrize(("title", "package"), RUNS)
def test_scenario(cluster, other, proxy, node_project, name, title, package):
    driver = drivers.Python(SHELLS[package], other) if package in SHELLS else drivers.TypeScript(RUNTIMES[package], node_project)
    with contextlib.closing(driver):
        world = World(cluster, proxy, driver)
        world.use("first", "second")
        for number, step in enumerate(table(name)[title], 1):
            if hasattr(world, step.method):
                getattr(world, step.method)(*step.args, **step.options)
                continue
            deadline = time.monotonic() + (kit.PATIENCE_SECONDS if step.soon else 0)
            while True:
                found = driver.perform(step.method, step.args, step.options, step.keep)
                if found.keys() == step.expected.keys() and matches(found, drivers.flatten(step.expected)):
                    break
                assert time.monotonic() < deadline, f"step {number}, {step.method}: expected {step.expected}, found {found}"
                time.sleep(0.02)


def test_the_packages_have_the_same_methods_and_the_table_calls_each(cluster, node_project):
    methods = {name for name in vars(stormo.Client) if not name.startswith("_")}
    with contextlib.closing(drivers.TypeScript(RUNTIMES["node"], node_project)) as driver:
        driver.perform("connect", [cluster.urls], {})
        assert set(driver.perform("methods", [], {})["gives"]) == set(map(drivers.camel, methods))
    called = {step.args[0] if step.method == "all" else step.method for steps in table("").values() for step in steps}
    # The steps `enter` and `double_contended` call these.
    assert methods - called == {"lock", "update", "transact_with"}


def test_the_typescript_core_with_scripted_responses(node_project):
    assert re.search(r"# pass [1-9]", kit.run("node", "--test", "--test-reporter=tap", "core.test.mjs", cwd=node_project))
