"""Starts a cluster with the originals' settings, and checks docs/migration.md against it: migration.py PROGRAM PORT"""

import json
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path
from statistics import mean

ROOT = Path(__file__).resolve().parents[3]
sys.path.insert(0, str(ROOT / "Tests/Process/Released"))

import original_requests
from programs import WAIT_SECONDS, Gateway, Programs, eventually

GUIDE = (ROOT / "docs/migration.md").read_text()
FLAGS = ["--interval-seconds", "0.5", "--index-size", "4", "--poll-secs", "0.5", "--anomaly-rate", "0", "--orders", "0"]
VARIABLES = {
    "RL_GLOBAL_RATE": "0", "RL_GLOBAL_BURST": "0", "REPLICATION_RATIO": "0.66", "VIRTUAL_NODES": "150", "MAX_CACHE_ITEMS": "0",
    "ADMIN_TOKEN": "admin-token", "INTERNAL_BROADCAST_TOKEN": "shared", "DRONE_POOL_MAX": "5", "THRESHOLDS_PATH": "limits.json",
    "NOTIFY_BUFFER_SIZE": "200", "NOTIFY_SUPPRESS_SECS": "20", "EDGE_COOLDOWN_SECS": "20.5", "DETECTOR_POLL_SECS": "0.5",
}
WARNING = "tolerates no node failure"


def has_name(text, name):
    return re.search(r"(?<![\w-])" + re.escape(name).replace(r"\*", r"[\w*-]+") + r"(?![\w-])", text)


def check_names(programs, gateway):
    description = gateway.get("/openapi.json")
    texts = {
        "route": " ".join(description["paths"]), "word": json.dumps(description), "topic": json.dumps(gateway.get("/topics")),
        "setting": programs.output("reference"), "exception": GUIDE.split("## Exceptions")[1], "guide": GUIDE,
    }
    for line in Path(__file__).with_name("names.txt").read_text().splitlines()[1:]:
        kind, *names = line.split()
        for name in names:
            assert has_name(GUIDE, name), f"the guide lacks {name}"
            assert gateway.get("/key/" + name.replace("pN", "p1")) if kind == "key" else has_name(texts[kind], name), name


def check_settings(programs, gateway):
    assert WARNING not in (programs.folder / "up.log").read_text()
    eventually("the pool has its size", lambda: gateway.get("/drones")["count"] == 5)
    eventually("the file's limits apply", lambda: gateway.get("/admin/thresholds")["default"]["kw"] == 11)
    eventually("readings come faster than by default", lambda: gateway.get("/floors/1/readings")["count"] > 10)
    assert len(gateway.get("/key/energy:p1:index")["value"]) == 4


def check_commands(programs, gateway):
    for command in re.findall(r"`stormo ([^`]+)`", GUIDE):
        words = command.split(" --")[0]
        usage = programs.output("help", *words.split())
        assert f"USAGE: stormo {words}" in usage and all(has_name(usage, flag) for flag in re.findall(r"--\S+", command)), command
    script = re.search(r"```sh\n(.*?)```", GUIDE, re.DOTALL)[1].replace(":8080", f":{gateway.port}")
    (programs.folder / "stormo").symlink_to(programs.binary)
    environment = {"PATH": f"{programs.folder}:{os.environ['PATH']}", "HIST_BASE_KW_FLOOR41": "2.5", "HIST_KW_NOISE_STD": "0"}
    subprocess.run(["bash", "-ec", script], cwd=programs.folder, env=environment, timeout=WAIT_SECONDS, check=True)
    assert gateway.get("/key/energy:p42:latest")["value"]["sensore2_kw"] == 6.2
    week = "/floors/41/readings?limit=336"
    eventually("the week is stored", lambda: gateway.get(week)["count"] == 336)
    assert abs(mean(item["sensore2_kw"] for item in gateway.get(week)["items"]) - 2.5) < 0.02
    assert "HIST_KW_NOISE_STD" in programs.attempt("energy", "backfill", HIST_KW_NOISE_STD="much").stderr


def check_opposite_settings(programs, gateway):
    assert WARNING in (programs.folder / "up.log").read_text()
    assert gateway.get("/sharding/info")["replication_factor"] == 2
    gateway.call("PUT", "/kv/delivery:17", {"value": "another program's"})
    assert gateway.get("/deliveries")["unreadable"]["count"] == 1
    eventually("a cluster without a fleet is well", lambda: gateway.get("/health")["status"] == "ok")
    eventually("the rate limit applies", lambda: gateway.attempt("GET", "/drones")[0] == 429)


def check_missing_limits(programs, gateway):
    eventually("the detector warns", lambda: "THRESHOLDS_PATH names no file" in next(programs.folder.rglob("detector.log")).read_text())
    assert gateway.get("/admin/thresholds")["default"]["kw"] > 0
    assert programs.attempt("agent", "detector", "--thresholds", "mistyped.json").returncode == 78


def run(checks, flags, variables):
    program, port = sys.argv[1:]
    with tempfile.TemporaryDirectory() as name, Programs(program, Path(name)) as programs:
        (programs.folder / "limits.json").write_text(json.dumps({"default": original_requests.LIMITS, "per_floor": {}}))
        programs.start("up", "up", "--http", port, *flags, **variables)
        eventually("the cluster is ready", lambda: "ready: " in (programs.folder / "up.log").read_text())
        for check in checks:
            check(programs, Gateway(port, variables["ADMIN_TOKEN"]))
        programs.stop("up")


if __name__ == "__main__":
    run([check_settings, check_names, check_commands, original_requests.check], FLAGS, VARIABLES | {"REPLICATION_FACTOR": "3"})
    run([check_opposite_settings], ["--apps", "none"], VARIABLES | {"RL_GLOBAL_RATE": "0.1", "RL_GLOBAL_BURST": "5"})
    run([check_missing_limits], ["--apps", "energy"], VARIABLES | {"THRESHOLDS_PATH": "later.json"})
    print("the guide holds")
