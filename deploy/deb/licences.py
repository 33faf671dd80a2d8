#!/usr/bin/env python3
"""Prints the licences of Stormo and of everything that is linked into it. Fails when one of them is missing."""

import argparse
import re
import sys
from collections.abc import Iterator
from pathlib import Path

# Code without a licence file in a checkout or in the toolchain, and the Debian package whose copyright file covers it.
DEBIAN_PACKAGES = {
    "SQLite": "libsqlite3-dev",
    "LZ4": "liblz4-dev",
    "OpenSSL": "libssl-dev",
    "jemalloc": "libjemalloc-dev",
    "Expat": "libexpat1-dev",
    "zlib and MiniZip": "zlib1g-dev",
    "ICU (part of Swift's Foundation)": "libicu-dev",
    "LibYAML": "libyaml-dev",
    "Leaflet": "libjs-leaflet",
    "Chart.js": "libjs-chart.js",
}

LICENCE_NAME = re.compile(r"(LICEN[CS]E|COPYING)(\.\w+)?", re.IGNORECASE)
NOTICE_NAME = re.compile(r"NOTICE(\.\w+)?", re.IGNORECASE)
SOURCE_SUFFIXES = {".c", ".cc", ".cpp", ".h", ".inc", ".S", ".swift"}
COMMENT = re.compile(r"/\*.*?\*/|(?:^[ \t]*//[^\n]*\n)+", re.DOTALL | re.MULTILINE)
# How the BSD, MIT, ISC and zlib licences grant their rights. They ask for their own text in every copy.
GRANT = re.compile(r"Redistribution and use|Permission is (hereby )?granted|Permission to use")
# BoringSSL is under the Apache licence, and names its authors only in the headers of its files.
HOLDER = re.compile(r"^(?://| \*|/\*) *(Copyright (?:\(c\) )?\d{4}.*)$", re.MULTILINE)

Section = tuple[str, str]


class MissingLicence(Exception):
    """The package must not be built without this text."""


def read_licence(path: Path, owner: str) -> str:
    text = path.read_text(encoding="utf-8", errors="replace") if path.is_file() else ""
    if not text.strip():
        raise MissingLicence(f"the licence of {owner} is missing: expected it in {path}")
    return text


def embedded_terms(checkout: Path) -> Iterator[Section]:
    """The terms of third-party code that a Swift package has copied into its sources."""
    comments: set[str] = set()
    holders: set[str] = set()
    for path in sorted((checkout / "Sources").rglob("*")):
        if not path.is_file():
            continue
        title = f"{checkout.name}: {path.relative_to(checkout)}"
        if path.suffix in SOURCE_SUFFIXES:
            text = path.read_text(encoding="utf-8", errors="replace")
            if "BoringSSL" in title:
                holders.update(HOLDER.findall(text))
            for comment in COMMENT.findall(text) if GRANT.search(text) else []:
                if GRANT.search(comment) and comment not in comments:
                    comments.add(comment)
                    yield title, comment
        elif LICENCE_NAME.fullmatch(path.name):
            yield title, read_licence(path, title)
    if holders:
        yield f"{checkout.name}: BoringSSL (Apache License 2.0)", "\n".join(sorted(holders))


def swift_packages(project: Path, checkouts: Path) -> Iterator[Section]:
    """Every resolved package, since the manifest does not say which indirect dependencies are linked."""
    manifest = (project / "Package.swift").read_text(encoding="utf-8")
    declared = re.findall(r'dependency\(\s*"[\w-]+/([\w-]+)"', manifest)
    for name in sorted({*declared, *(path.name for path in checkouts.glob("*/"))}):
        files = sorted((checkouts / name).glob("*"))
        licences = [path for path in files if LICENCE_NAME.fullmatch(path.name)]
        notices = [path for path in files if NOTICE_NAME.fullmatch(path.name)]
        for path in (licences or [checkouts / name / "LICENSE"]) + notices:
            yield f"{name}: {path.name}", read_licence(path, name)
        yield from embedded_terms(checkouts / name)


def sections(project: Path, checkouts: Path, toolchain: Path, debian: Path) -> Iterator[Section]:
    yield "Stormo", read_licence(project / "LICENSE", "Stormo")
    yield "Swift: runtime, Foundation and Dispatch", read_licence(toolchain / "share/swift/LICENSE.txt", "Swift")
    for title, package in DEBIAN_PACKAGES.items():
        yield title, read_licence(debian / package / "copyright", f"{title} (Debian's package {package})")
    yield from swift_packages(project, checkouts)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--project", type=Path, required=True, help="the folder of Package.swift")
    parser.add_argument("--checkouts", type=Path, required=True, help="the folder of the Swift packages")
    parser.add_argument("--toolchain", type=Path, required=True, help="the usr folder of the Swift toolchain")
    parser.add_argument("--debian", type=Path, required=True, help="the folder of Debian's copyright files")
    options = parser.parse_args()
    # Most packages have the same licence text, which is printed once.
    first_with: dict[str, str] = {}
    parts: list[str] = []
    try:
        for title, text in sections(options.project, options.checkouts, options.toolchain, options.debian):
            first = first_with.setdefault(" ".join(text.split()), title)
            body = text.strip("\n") if first == title else f"The same text as under '{first}'."
            parts.append(f"--- {title} ---\n\n{body}\n")
    except MissingLicence as error:
        sys.exit(f"licences.py: {error}")
    sys.stdout.buffer.write("\n".join(parts).encode())


if __name__ == "__main__":
    main()
