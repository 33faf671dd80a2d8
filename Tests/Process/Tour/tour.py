"""Runs `make up` with a given program, and then the README's tour as it is written: tour.py PROGRAM PORT"""

import json
import os
import re
import signal
import subprocess
import sys
import tempfile
import urllib.request
from contextlib import contextmanager
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
sys.path.insert(0, str(ROOT / "Tests/Process/Released"))

from programs import WAIT_SECONDS, eventually

ENVIRONMENT = {"PATH": os.environ["PATH"]}


@contextmanager
def running(command, folder, name):
    """Yields the file with the command's output."""
    log = folder / f"{name}.log"
    with log.open("w") as file:
        process = subprocess.Popen(["bash", "-c", command], cwd=folder, env=ENVIRONMENT, stdout=file, stderr=file, start_new_session=True)
    try:
        yield log
    except BaseException:
        print(log.read_text()[-4_000:], file=sys.stderr)
        raise
    finally:
        os.killpg(process.pid, signal.SIGINT)
        process.wait(WAIT_SECONDS)


def take_tour(folder, port):
    address = f"127.0.0.1:{port}"
    block = re.search(r"## A tour\n.*?```sh\n(.*?)```", (ROOT / "README.md").read_text(), re.DOTALL)[1]
    order, alerts, kill, tap = block.replace("127.0.0.1:8080", address).split("\n\n")

    def run(step):
        return subprocess.check_output(["bash", "-e"], input=step, cwd=folder, env=ENVIRONMENT, text=True, timeout=WAIT_SECONDS)

    def get(path):
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{address}{path}", timeout=WAIT_SECONDS) as response:
            return json.load(response)

    # MAKE=true leaves out the installation and the build.
    with running(f"exec make up MAKE=true ARGS='--http {port}'", folder, "up") as log:
        eventually("the cluster is ready", lambda: re.search(r"\bready\b", log.read_text()))
        delivery = json.loads(run(order))["id"]
        with running(alerts, folder, "alerts") as events:
            eventually("an alert arrives", lambda: re.search(r"data: .*_over", events.read_text()))
        run(kill)
        assert run(".build/debug/stormo kv get greeting").strip() == "hello"
        eventually("the node is back", lambda: subprocess.call(
            [".build/debug/stormo", "status"], cwd=folder, env=ENVIRONMENT, stdout=subprocess.DEVNULL) == 0)
        assert len(run(tap).splitlines()) >= 20
        eventually("the order has a drone", lambda: get(f"/deliveries/{delivery}")["status"] != "pending")
        eventually("an order is delivered", lambda: get("/deliveries?status=delivered")["items"])


def main():
    program, port = sys.argv[1:]
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        for entry in ("Makefile", "deploy", "Tests", ".ci"):
            (folder / entry).symlink_to(ROOT / entry)
        (folder / ".build/debug").mkdir(parents=True)
        (folder / ".build/debug/stormo").symlink_to(os.path.abspath(program))
        take_tour(folder, port)
    print("the tour works")


if __name__ == "__main__":
    main()
