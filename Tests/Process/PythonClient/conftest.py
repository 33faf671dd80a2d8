"""Fixtures. The tests share one cluster, and each uses names of its own."""

import contextlib
import itertools
import shutil
from pathlib import Path

import kit
import pytest
import stormo

_numbers = itertools.count()


@pytest.fixture(scope="session")
def processes(tmp_path_factory):
    cluster = kit.Cluster(tmp_path_factory.mktemp("cluster"))
    yield cluster
    cluster.stop()


@pytest.fixture
def cluster(processes):
    processes.restore()
    return processes


@pytest.fixture(params=[stormo.Client, kit.Blocking], ids=["sync", "asyncio"])
def connect(request, cluster):
    """Makes clients of one shell, by default with both gateways."""
    with contextlib.ExitStack() as stack:

        def make(gateways=cluster.urls, token=kit.TOKEN, **options):
            client = request.param(gateways, token=token, **options)
            stack.callback(client.close)
            return client

        yield make


@pytest.fixture
def client(connect):
    return connect()


@pytest.fixture
def other(cluster):
    """A second client, at the gateway that no test kills."""
    with stormo.Client(cluster.urls[1], token=kit.TOKEN) as client:
        yield client


@pytest.fixture
def plain(other):
    """One shell only, for tests of the core that both shells share."""
    return other


@pytest.fixture
def name():
    return f"t{next(_numbers)}-"


@pytest.fixture
def topic(other, name):
    other.create_topic(name, partitions=1)
    return name


@pytest.fixture
def proxy(cluster):
    with contextlib.closing(kit.LossyProxy(cluster.gateways[1])) as proxy:
        yield proxy


@pytest.fixture(scope="session")
def node_project(tmp_path_factory):
    """A project outside the checkout with the packed TypeScript package installed, and with the tests' JavaScript files."""
    source, project = tmp_path_factory.mktemp("source"), tmp_path_factory.mktemp("project")
    shutil.copytree(kit.PROJECT / "clients/typescript", source / "typescript")
    (project / "package.json").write_text('{"type": "module"}')
    npm = ["npm", "--offline", "--no-audit", "--no-update-notifier", "--cache", source / "cache"]
    kit.run(*npm, "pack", source / "typescript", cwd=project)
    kit.run(*npm, "install", *project.glob("stormo-*.tgz"), cwd=project)
    shutil.rmtree(source)
    for script in Path(__file__).parent.glob("*.mjs"):
        shutil.copy(script, project)
    return project
