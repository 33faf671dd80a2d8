"""What the scripts that write docs/benchmarks share: commands, tables, and a local cluster."""

import argparse
import concurrent.futures
import contextlib
import http.client
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import time

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "Support"))
import launcher

HERE = pathlib.Path(__file__).resolve().parent
PAGE = HERE.parents[1] / "docs/benchmarks/README.md"


def progress(text):
    print(f"{time.strftime('%T')} {text}", file=sys.stderr, flush=True)


def output(*command):
    """Returns a command's standard output, and ends the script if the command fails."""
    words = [str(word) for word in command]
    result = subprocess.run(words, capture_output=True, text=True, check=False)
    if result.returncode != 0:
        raise SystemExit(f"{' '.join(words)} exited with {result.returncode}:\n{result.stdout}{result.stderr}")
    return result.stdout


class NoReport(Exception):
    """A command of Stormo ended without a result."""


def report(*command):
    """Returns the JSON result of a command of Stormo, even if its exit code says that a part of the work failed."""
    words = [*map(str, command), "-o", "json"]
    result = subprocess.run(words, capture_output=True, text=True, check=False)
    try:
        return json.loads(result.stdout)
    except ValueError:
        raise NoReport(f"{' '.join(words[1:4])} exited with {result.returncode}: {result.stderr.strip()[-300:]}") from None


def python_package(text):
    """Takes a folder like clients/python, and returns the folder from which `stormo` is imported."""
    source = absolute(text) / "src"
    if not (source / "stormo/__init__.py").is_file():
        raise argparse.ArgumentTypeError(f"expected a folder with src/stormo, found {text}")
    return source


def positive(text):
    if (value := int(text)) < 1:
        raise argparse.ArgumentTypeError(f"expected 1 or more, found {text}")
    return value


def absolute(text):
    return pathlib.Path(text).absolute()


def groups(pattern, text):
    match = re.search(pattern, text)
    if not match:
        raise SystemExit(f"expected {pattern!r} in:\n{text}")
    return match.groups()


def number(value):
    """Formats a measurement with three significant digits."""
    rounded = float(f"{value:.3g}")
    return f"{rounded:,.0f}" if rounded >= 100 else f"{rounded:g}"


def build_and_machine(program):
    """Names what a table has measured. A program is called shipped only in the folder of `make shipped`."""
    build = "the shipped" if "guided" in program.resolve().parts else "Stormo"
    model = re.search(r"model name\s*: (.*)", pathlib.Path("/proc/cpuinfo").read_text())
    (kib,) = groups(r"MemTotal:\s+(\d+)", pathlib.Path("/proc/meminfo").read_text())
    cpus = f"{len(os.sched_getaffinity(0))} CPUs ({model[1] if model else 'unknown model'})"
    return f"{build} {output(program, '--version').strip()} on {cpus} and {int(kib) >> 20} GiB of memory"


def markdown(rows):
    lines = [f"| {' | '.join(map(str, row))} |\n" for row in rows]
    return lines[0] + "|---" * len(rows[0]) + "|\n" + "".join(lines[1:])


class Cluster(launcher.Up):
    def memory_mib(self, name):
        (kib,) = groups(r"VmRSS:\s+(\d+)", pathlib.Path(f"/proc/{self.pid(name)}/status").read_text())
        return int(kib) / 1024

    def connect(self):
        return http.client.HTTPConnection(self.url.removeprefix("http://"), timeout=30)

    def put_over_http(self, values):
        """Stores the keys of peers-wrk.lua."""

        def write(first):
            with contextlib.closing(self.connect()) as connection:
                for key in range(first, len(values), 32):
                    connection.request("PUT", f"/kv/http:{key}", b'{"value":%b}' % values[key], {"Content-Type": "application/json"})
                    response = connection.getresponse()
                    text = response.read().decode()
                    if response.status != 200:
                        raise SystemExit(f"the gateway refused a PUT: {text}")

        with concurrent.futures.ThreadPoolExecutor(32) as pool:
            list(pool.map(write, range(32)))

    def run(self, *arguments):
        return output(self.program, *arguments, "--data", self.data)

    def bench(self, workload, *flags):
        """Returns the runs of one `stormo bench`, and ends the script if an operation failed."""
        runs = json.loads(self.run("bench", *workload.split(), *flags, "-o", "json"))["runs"]
        for run in runs:
            if run["errors"] or run.get("missing"):
                raise SystemExit(f"operations of bench {workload} failed: {run}")
        return runs


@contextlib.contextmanager
def local_cluster(program, *flags, **options):
    with tempfile.TemporaryDirectory(prefix="stormo-figures-") as folder, Cluster(program, folder, *flags, **options) as cluster:
        yield cluster
