#!/usr/bin/env python3
"""Builds the package in clients/swift as an outside package, and prints the folder of its products.

The package depends on a tagged commit of the working tree through a git URL. Other dependencies are cloned from the project's own
build folder at the versions of Package.resolved, so the project must have been built, and no network is used. Everything is kept in
.build/outside-package: a later run compiles only what has changed."""

import json
import os
import re
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
EXAMPLES = ROOT / "clients/swift"
# Resolved paths stay the same when several checkouts link to one build folder.
SCRATCH = (ROOT / ".build/outside-package").resolve()
CLONES = (ROOT / ".build/repositories").resolve()
REPOSITORY = SCRATCH / "stormo.git"
PACKAGE = SCRATCH / "examples"
RELEASE = (ROOT / ".ci/last-release").read_text().strip()
DEPENDENCY = f'url: "https://example.org/stormo.git", revision: "{RELEASE}"'


def git(*arguments):
    identity = ["-c", "user.name=test", "-c", "user.email=test@example.org", "-c", "commit.gpgSign=false", "-c", "tag.gpgSign=false"]
    command = ["git", *identity, f"--git-dir={REPOSITORY}", f"--work-tree={ROOT}", *arguments]
    return subprocess.run(command, cwd=ROOT, check=True, stdout=subprocess.PIPE, text=True).stdout.strip()


def tag_working_tree():
    """Returns the version and revision of a commit of the working tree. SwiftPM applies its strictest rules to versions."""
    if not REPOSITORY.exists():
        subprocess.run(["git", "init", "--quiet", "--bare", REPOSITORY], check=True)
    git("add", "--all", "Package.swift", "Sources", "Tests")
    if git("diff", "--cached", "--name-only"):
        git("commit", "--quiet", "--no-verify", "--message", "Snapshot the working tree")
    version = "1.0." + git("rev-list", "--count", "HEAD")
    git("tag", "--force", version)
    return {"version": version, "revision": git("rev-parse", "HEAD")}


def write_package(state, pins):
    """Writes only the files that differ, because the compiler goes by their times."""
    files = {path.relative_to(EXAMPLES): path.read_text() for path in EXAMPLES.glob("Sources/**/*.swift")}
    manifest = (EXAMPLES / "Package.swift").read_text()
    if DEPENDENCY not in manifest:
        sys.exit(f"{EXAMPLES}/Package.swift does not contain {DEPENDENCY}")
    files[Path("Package.swift")] = manifest.replace(DEPENDENCY, f'url: "{REPOSITORY.as_uri()}", from: "1.0.0"')
    own = {"identity": "stormo", "kind": "remoteSourceControl", "location": REPOSITORY.as_uri(), "state": state}
    files[Path("Package.resolved")] = json.dumps({"pins": [*pins, own], "version": 2}, indent=2)
    for path in PACKAGE.glob("Sources/**/*.swift"):
        if path.relative_to(PACKAGE) not in files:
            path.unlink()
    for name, text in files.items():
        path = PACKAGE / name
        if not path.exists() or path.read_text() != text:
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text)


def redirections(pins):
    """Returns the variables that make git use the project's clone of each dependency."""
    variables = {"GIT_CONFIG_COUNT": str(len(pins))}
    for index, pin in enumerate(pins):
        pattern = re.escape(pin["identity"]) + "-[0-9a-f]{1,8}"
        clones = [path for path in CLONES.iterdir() if re.fullmatch(pattern, path.name, re.IGNORECASE)]
        if not clones:
            sys.exit(f"{CLONES} has no clone of {pin['identity']}: run `swift package resolve`")
        variables[f"GIT_CONFIG_KEY_{index}"] = f"url.{clones[0]}.insteadOf"
        variables[f"GIT_CONFIG_VALUE_{index}"] = pin["location"]
    return variables


def main():
    pins = json.loads((ROOT / "Package.resolved").read_text())["pins"]
    SCRATCH.mkdir(exist_ok=True)
    write_package(tag_working_tree(), pins)
    # Other variables could lead SwiftPM to the build folder or the static libraries of the project.
    environment = {name: os.environ[name] for name in ("PATH", "HOME")} | redirections(pins)
    command = [
        "swift", "build", "--force-resolved-versions", "--disable-dependency-cache", "--security-path", SCRATCH / "security",
        "--disable-index-store", "-debug-info-format", "none",
    ]
    if subprocess.run(command, cwd=PACKAGE, env=environment, stdout=sys.stderr, check=False).returncode != 0:
        sys.exit(f"the package in {PACKAGE} does not build")
    print(PACKAGE / ".build/debug")


if __name__ == "__main__":
    main()
