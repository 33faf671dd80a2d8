"""The example programs, and every snippet of the guide."""

import inspect
import re
import sys

import kit
import pytest
import stormo
from drivers import camel
from kit import eventually

EXAMPLES = sorted((kit.PACKAGE / "examples").glob("*.py"))
GUIDE = kit.PROJECT / "docs/guide"
# The statuses that the curl commands of each page get, in order.
STATUSES = {
    "keys.md": "200 200 200 412 200 200 200 200 200 200",
    "key-changes.md": "",
    "locks.md": "200 409 200 200 200 200",
    "queues.md": "201" + " 200" * 13,
    "schedules.md": "201 200 200 204 201 204",
    "streams.md": "201 200 200 200 200 200 200",
    "transactions.md": "201 200 200 200 409 201 200 200 409",
    "unknown-outcomes.md": "201 200 200 200",
    "python.md": "",
    "typescript.md": "200",
}
# Records each status, and lets --max-time end a stream.
CURL = """curl() { command curl --silent --write-out '%{stderr}%{http_code} ' "$@" 2>> statuses || [ $? = 28 ]; }\n"""


@pytest.fixture
def start(cluster, tmp_path):
    processes = []

    def start_example(name):
        command = [sys.executable, kit.PACKAGE / f"examples/{name}.py", *cluster.urls]
        processes.append(kit.Process(command, tmp_path / f"{len(processes)}.log"))
        return processes[-1]

    yield start_example
    for process in processes:
        process.kill()


def test_the_examples_are_short_and_shown_as_they_are():
    pages = "".join(page.read_text() for page in GUIDE.glob("*.md"))
    assert len(EXAMPLES) == 3
    for example in EXAMPLES:
        assert len(example.read_text().splitlines()) <= 10
        assert f"```python\n{example.read_text()}```" in pages


def test_worker_pool(start, cluster, other):
    other.create_topic("emails", partitions=1)
    # A message whose response died with the gateway comes again after this deadline.
    other.create_queue("emails", "emails", ack_wait=2)
    workers = [start("worker_pool") for _ in range(3)]

    def sent():
        return {int(line.split()[1]) for worker in workers for line in worker.lines() if line.startswith("sending")}

    other.publish_many("emails", map(stormo.NewRecord, range(20)))
    eventually(sent)
    cluster.gateways[0].kill()
    other.publish_many("emails", map(stormo.NewRecord, range(20, 40)))
    eventually(lambda: sent() == set(range(40)))
    eventually(lambda: other.describe_queue("emails")["in_flight"] == 0)
    assert [worker.child.poll() for worker in workers] == [None] * 3
    other.delete_queue("emails")
    other.delete_topic("emails")


def test_leader_election(start, cluster):
    def tokens(process):
        return {line.split()[-1] for line in process.lines() if line.startswith("leading")}

    candidates = [start("leader_election") for _ in range(2)]
    (leader,) = eventually(lambda: [candidate for candidate in candidates if tokens(candidate)])
    (follower,) = set(candidates) - {leader}
    cluster.gateways[0].kill()
    count = len(leader.lines())
    eventually(lambda: len(leader.lines()) > count)
    assert not tokens(follower)
    leader.kill()
    assert min(eventually(lambda: tokens(follower))) > max(tokens(leader))


def test_config_watcher(start, cluster, other):
    other.put("config/mode", "slow")
    watcher = start("config_watcher")
    eventually(watcher.lines)
    cluster.gateways[0].kill()
    other.put("config/mode", "fast")
    eventually(lambda: len(watcher.lines()) > 1)
    assert watcher.lines() == [f"configuration: {{'config/mode': '{mode}'}}" for mode in ("slow", "fast")]
    other.delete("config/mode")


def snippets(page, language):
    """Returns a page's blocks of one language, without the examples, which never end."""
    blocks = re.findall(rf"^```{language}\n(.*?)^```", (GUIDE / page).read_text(), re.DOTALL | re.MULTILINE)
    return "".join(block for block in blocks if block not in [example.read_text() for example in EXAMPLES])


def test_every_page_of_the_guide_is_run():
    run_elsewhere = {"README.md", "swift.md", "sqs.md", "celery.md", "go.md", "live-page.md"}
    assert {page.name for page in GUIDE.glob("*.md")} - run_elsewhere == set(STATUSES)


def listed_methods(page):
    table = re.search(r"^\| subject \| methods \|\n(\|.*\n)+", (GUIDE / page).read_text(), re.MULTILINE)
    return sorted(re.findall(r"`(.+?)`", table[0]))


def test_the_guides_list_every_method():
    """test_scenarios.py checks that both packages have the same methods."""

    def call(name):
        parameters = inspect.signature(getattr(stormo.Client, name)).parameters.values()
        return f"{name}({', '.join([one.name for one in parameters if one.kind != one.KEYWORD_ONLY][1:])})"

    methods = [name for name in vars(stormo.Client) if not name.startswith("_")]
    assert listed_methods("python.md") == sorted(map(call, methods))
    assert listed_methods("typescript.md") == sorted(map(camel, methods))


@pytest.fixture(scope="module")
def compiled(processes, node_project):
    """The folder with each page's TypeScript as JavaScript, after a check against the installed package's declarations."""
    # Node's own types would come from npm's registry, so the one function that the guide needs of them is declared here.
    node_import = 'import { readFileSync } from "node:fs";'
    declaration = "declare function readFileSync(path: string, encoding: string): string;"
    for page in STATUSES:
        script = (snippets("README.md", "ts") + snippets(page, "ts")).replace("http://127.0.0.1:8080", processes.urls[0])
        (node_project / f"{page}.ts").write_text(script.replace(node_import, declaration))
    # The check would also pass if the package had no types, unless it has to find an error.
    misuse = 'import { Client } from "stormo";\n// @ts-expect-error\nnew Client("").put("key", 1, { ttl: "long" });\n'
    (node_project / "misuse.ts").write_text(misuse)
    files = [file.name for file in node_project.glob("*.ts")]
    kit.run("deno", "check", "--no-remote", *files, cwd=node_project)
    kit.run("deno", "transpile", "--outdir", "guide", *files, cwd=node_project)
    for file in node_project.glob("guide/*.js"):
        file.write_text(node_import + file.read_text())
    return node_project / "guide"


@pytest.mark.parametrize("language", ["sh", "python", "ts"])
@pytest.mark.parametrize("page", STATUSES)
def test_the_snippets_of_a_page_run(request, cluster, other, tmp_path, page, language):
    (tmp_path / "stormo-data").mkdir()
    (tmp_path / "stormo-data/admin-token").write_text(f"{kit.TOKEN}\n")
    (tmp_path / "statuses").touch()
    script = (snippets("README.md", language) + snippets(page, language)).replace("http://127.0.0.1:8080", cluster.urls[0])
    try:
        if language == "sh":
            kit.run("bash", "-euo", "pipefail", "-c", CURL + script, cwd=tmp_path)
            assert (tmp_path / "statuses").read_text().split() == STATUSES[page].split()
        else:
            is_python = language == "python"
            command = [sys.executable, "-c", script] if is_python else ["node", request.getfixturevalue("compiled") / f"{page}.js"]
            assert kit.run(*command, cwd=tmp_path).splitlines() == re.findall(r"(?:#|//) prints (.*)", script)
    finally:
        # The other languages' snippets use the same names.
        for queue in set(re.findall(r'(?:/queues/|create_?[qQ]ueue\(")(\w+)', script)):
            other.delete_queue(queue)
        for topic in set(re.findall(r'(?:/topics/|create_?[tT]opic\(")(\w+)', script)):
            other.delete_topic(topic)
        for entry in [*other.scan("config/"), *other.scan("guide/")]:
            other.delete(entry.key)
