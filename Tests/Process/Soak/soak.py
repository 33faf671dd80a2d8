"""Runs every kind of work through HAProxy and the Python package, under faults that a seed draws two at a time.

Exits with 1 unless each effect happens once, work that needs no failed part goes on, and everything recovers unaided.
README.md in this folder has the details."""

import argparse
import asyncio
import logging
import os
import random
import shutil
import subprocess
import sys
import tarfile
import tempfile
import time
import traceback
from pathlib import Path

from cluster import PACKAGE, PROJECT, SHAPES

# Within its namespaces, a run has the package that `run_isolated` has chosen.
sys.path.insert(0, os.environ["PYTHONPATH"] if "SOAK_FOLDER" in os.environ else str(PACKAGE))

from evidence import say
from faults import DEFAULT_KINDS, KINDS
from month import Month
from run import LOADS, ROUND_SECONDS, Run
from upgrade import Upgrade

TOOLS = {"haproxy": "haproxy", "nft": "nftables", "ip": "iproute2", "unshare": "util-linux"}


def positive(text):
    if int(text) < 1:
        raise argparse.ArgumentTypeError(f"expected at least 1, found {text}")
    return int(text)


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", type=os.path.abspath)
    parser.add_argument("--seed", type=int, default=random.randrange(1_000_000), help="fixes the faults; default: a random one")
    parser.add_argument("--seconds", type=positive, default=600, help=f"one round of faults for every {ROUND_SECONDS}; default: 600")
    parser.add_argument("--first-round", type=positive, default=1, help="skips the seed's earlier rounds")
    parser.add_argument("--faults", nargs="+", choices=KINDS, metavar="KIND", help=", ".join(KINDS))
    parser.add_argument("--loads", nargs="+", choices=LOADS, default=list(LOADS), metavar="LOAD", help=", ".join(LOADS))
    parser.add_argument("--scale", type=positive, default=1, help="multiplies the records, jobs and timers of each request")
    instead = parser.add_mutually_exclusive_group()
    instead.add_argument("--shape", choices=SHAPES, default="three", help="three nodes (the default), or seven in three zones")
    instead.add_argument("--month", action="store_true", help="instead of faults, checks what deleted data leaves after a month")
    instead.add_argument("--upgrade-from", type=os.path.abspath, metavar="PROGRAM", help="instead of faults, upgrades from a release")
    options = parser.parse_args()
    options.faults = list(dict.fromkeys(options.faults or DEFAULT_KINDS[options.shape]))
    for program in filter(None, (options.program, options.upgrade_from)):
        if not os.access(program, os.X_OK):
            parser.error(f"{program} is not a program")
    if "backups" in options.loads and "transfers" not in options.loads:
        parser.error("the load backups needs the load transfers")
    if options.first_round > max(1, options.seconds // ROUND_SECONDS):
        parser.error(f"round {options.first_round} needs --seconds {options.first_round * ROUND_SECONDS} or more")
    return options


def unpack_package(program, folder):
    """Returns the sources of the Python package that was released with a program."""
    version = subprocess.check_output([program, "--version"], text=True).strip().partition("+")[0]
    if not (path := PROJECT / f"Tests/Process/Released/{version}/clients.tar.xz").exists():
        sys.exit(f"{program} is version {version}, whose packages are not in {path}")
    with tarfile.open(path) as archive:
        archive.extractall(Path(folder, version))
    return Path(folder, version, PACKAGE.relative_to(PROJECT))


def run_isolated(options):
    """Runs this script again in namespaces of its own, so that no process, mount or packet filter outlasts it or meets another run."""
    path = f"{os.environ.get('PATH', os.defpath)}:/usr/sbin:/sbin"
    if missing := [package for tool, package in TOOLS.items() if not shutil.which(tool, path=path)]:
        sys.exit(f"These packages are missing: {' '.join(missing)}. Run `make test-tools`.")
    folder = tempfile.mkdtemp(prefix="stormo-soak-")
    namespaces = ["--net", "--pid", "--mount-proc", "--kill-child", *(["--map-root-user"] if os.geteuid() else [])]
    command = ["setpriv", "--pdeathsig", "KILL", "unshare", *namespaces, sys.executable, "-B", *sys.argv]
    package = PACKAGE if options.upgrade_from in (None, options.program) else unpack_package(options.upgrade_from, folder)
    environment = {"PATH": path, "HOME": folder, "PYTHONPATH": str(package), "TZ": "UTC", "SOAK_FOLDER": folder}
    environment["AWS_EC2_METADATA_DISABLED"] = "true"
    if subprocess.run(command, env=environment, check=False).returncode != 0:
        sys.exit(f"verdict: FAILED; the logs and the nodes' data are in {folder}")
    shutil.rmtree(folder)
    print("verdict: PASSED")


async def perform(options, folder):
    say(f"seed {options.seed}")
    run, began = (Month if options.month else Upgrade if options.upgrade_from else Run)(options, folder), time.monotonic()
    try:
        await run.perform()
    except Exception:  # noqa: BLE001 (the data is kept after any failure)
        run.verdict.fail("run", traceback.format_exc())
    run.cluster.kill()
    say(f"{time.monotonic() - began:.0f} s, and {sum(os.times()[:4]):.0f} s of CPU time")
    if run.verdict.findings:
        say("findings: " + ", ".join(f"{count} in {subject}" for subject, count in run.verdict.findings.items()))
        for name, disk in run.cluster.disks.items():
            shutil.copytree(disk.data, folder / f"{name}-data", ignore=shutil.ignore_patterns("RESERVE"))
    # Unwinding the tasks would only wait for the dead cluster.
    os._exit(bool(run.verdict.findings))


def main():
    options = parse_options()
    if "SOAK_FOLDER" not in os.environ or os.getpid() != 1:
        return run_isolated(options)
    folder = Path(os.environ["SOAK_FOLDER"])
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    logging.basicConfig(filename=folder / "client.log", format="%(asctime)s %(message)s")
    return asyncio.run(perform(options, folder))


if __name__ == "__main__":
    main()
