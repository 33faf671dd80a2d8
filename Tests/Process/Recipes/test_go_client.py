"""Generates a Go client with the guide's commands, and runs the guide's program and a longer one."""

import re
from pathlib import Path

import kit
import pytest
from test_examples import snippets

PROGRAMS = {"guide": snippets("go.md", "go"), "large_numbers": Path(__file__).with_name("large_numbers.go").read_text()}
ADDRESS = "http://127.0.0.1:8080"


def run_in(module, *command):
    """The client must need no other module. Both compilers do without optimisation, which would take longer than it saves."""
    go = {"GOCACHE": str(module / ".cache"), "GOPATH": str(module / ".path"), "GOPROXY": "off", "GOFLAGS": "-gcflags=shop/...=-N"}
    return kit.run(*command, cwd=module, env=kit.ENVIRONMENT | go | {"JAVA_OPTS": "-XX:TieredStopAtLevel=1", "TOKEN": kit.TOKEN})


@pytest.fixture(scope="module")
def module(cluster, tmp_path_factory):
    folder = tmp_path_factory.mktemp("shop")
    run_in(folder, "bash", "-ec", snippets("go.md", "sh").replace(ADDRESS, cluster.urls[0]))
    return folder


@pytest.mark.parametrize("name", PROGRAMS)
def test_a_program_prints_what_its_comments_say(cluster, module, name):
    (module / "main.go").write_text(PROGRAMS[name].replace(ADDRESS, cluster.urls[0]))
    assert run_in(module, "go", "run", ".", cluster.urls[0]).splitlines() == re.findall(r"// prints (.*)", PROGRAMS[name])
