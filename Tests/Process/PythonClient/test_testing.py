"""The clusters that the packages start for their users' tests."""

import contextlib
import socket
import subprocess
import sys
from urllib.parse import urlsplit

import kit
import pytest
from stormo.testing import Cluster

USER_TESTS = """
import pytest

@pytest.mark.parametrize("run", [1, 2])
def test_each_gets_an_empty_cluster(stormo_client, run):
    stormo_client.create_queue("jobs", "jobs", owns_topic=True)
    assert stormo_client.publish("jobs", run).offset == 0
    assert [message.value for message in stormo_client.receive("jobs", wait=30)] == [run]
    assert stormo_client.increment("runs") == 1
"""
USER_SCRIPT = """
import { startCluster } from "stormo/testing";
const clusters = await Promise.all([startCluster(), startCluster()]);
for (const { client, close } of clusters) {
  await client.createTopic("t", { partitions: 1 });
  console.log(await client.increment("runs"), (await client.publish("t", 1)).offset);
  await close();
}
await startCluster({ program: "no-such-program" }).catch((error) => console.log(error.message.includes("STORMO_BINARY")));
await startCluster({ program: "false" }).catch((error) => console.log(error.message.includes("ended with 1")));
"""


@pytest.fixture
def environment(tmp_path):
    """Has a setting of the developer's, with which the processes would not start."""
    (tmp_path / "temporary").mkdir()
    return kit.ENVIRONMENT | {"STORMO_BINARY": kit.BINARY, "TMPDIR": str(tmp_path / "temporary"), "STORMO_CONFIG": "missing.yaml"}


def is_listening(url):
    with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", urlsplit(url).port)):
        return True
    return False


def test_the_fixture_gives_each_test_its_own_cluster(tmp_path, environment):
    (tmp_path / "conftest.py").write_text('pytest_plugins = ["stormo.testing"]\n')
    (tmp_path / "test_user.py").write_text(USER_TESTS)
    assert "2 passed" in kit.run(sys.executable, "-m", "pytest", "-p", "no:cacheprovider", cwd=tmp_path, env=environment)
    assert list((tmp_path / "temporary").iterdir()) == []


@pytest.mark.parametrize("runtime", [["node"], ["deno", "run", "--allow-all"]], ids=["node", "deno"])
def test_typescript_starts_separate_clusters(node_project, tmp_path, environment, runtime):
    (node_project / "user.mjs").write_text(USER_SCRIPT)
    assert kit.run(*runtime, "user.mjs", cwd=node_project, env=environment).splitlines() == ["1 0", "1 0", "true", "true"]
    assert list((tmp_path / "temporary").iterdir()) == []


@pytest.mark.parametrize("language", ["python", "node"])
def test_a_cluster_ends_with_the_process_that_forgot_it(node_project, environment, language):
    python = "import os, stormo.testing as t; cluster = t.Cluster(); print(cluster.url, flush=True); os._exit(0)"
    node = 'import { startCluster } from "stormo/testing"; console.log((await startCluster()).url);'
    command = [sys.executable, "-c", python] if language == "python" else ["node", "--input-type=module", "--eval", node]
    url = subprocess.check_output(command, cwd=node_project, env=environment, text=True, timeout=kit.PATIENCE_SECONDS).strip()
    kit.eventually(lambda: not is_listening(url))


def test_a_missing_or_failing_program_is_named():
    with pytest.raises(FileNotFoundError, match="no-such-program.*STORMO_BINARY"):
        Cluster("no-such-program")
    with pytest.raises(RuntimeError, match="stormo node ended with status 1"):
        Cluster("false")
