"""Fixtures. The tests share one cluster, and each uses names of its own."""

import contextlib
import fcntl
import hashlib
import itertools
import shutil
import tempfile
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


def npm(*arguments, cwd):
    with tempfile.TemporaryDirectory() as cache:
        kit.run("npm", "--offline", "--no-audit", "--no-update-notifier", "--cache", cache, *arguments, cwd=cwd)


def npm_archive():
    """Packs the TypeScript package once for each state of its files and of the tools."""
    source, folder = kit.PROJECT / "clients/typescript", kit.PROJECT / ".build/npm-archives"
    files = sorted(path for path in source.rglob("*") if path.is_file() and path.relative_to(source).parts[0] != "dist")
    tools = [Path(shutil.which(name, path=kit.ENVIRONMENT["PATH"])).resolve() for name in ("deno", "npm")]
    inputs = [(path.relative_to(source), path.read_bytes()) for path in files] + [(path, path.stat().st_mtime_ns) for path in tools]
    archive = folder / f"{hashlib.sha256(repr(inputs).encode()).hexdigest()[:16]}.tgz"
    folder.mkdir(parents=True, exist_ok=True)
    with (folder / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not archive.exists():
            with tempfile.TemporaryDirectory() as name:
                npm("pack", shutil.copytree(source, Path(name, "typescript")), cwd=name)
                # The rename keeps a run that is killed from leaving half an archive.
                Path(shutil.copy(*Path(name).glob("stormo-*.tgz"), folder / "partial")).rename(archive)
    return archive


@pytest.fixture(scope="session")
def node_project(tmp_path_factory):
    """A project outside the checkout with the packed TypeScript package installed, and with the tests' JavaScript files."""
    project = tmp_path_factory.mktemp("project")
    (project / "package.json").write_text('{"type": "module"}')
    npm("install", shutil.copy(npm_archive(), project / "stormo-packed.tgz"), cwd=project)
    for script in Path(__file__).parent.glob("*.mjs"):
        shutil.copy(script, project)
    return project
