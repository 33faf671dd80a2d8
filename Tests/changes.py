"""The files that differ between the working tree and the last commit that passed CI."""

import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]


def add_base_option(parser):
    parser.add_argument("--base", help="the commit to compare with (default: the one in .ci/last-passed)")


def changed_paths(given_base):
    """Returns None if git lacks the default base, as in a shallow clone or an archive. A renamed file counts under both names."""
    base = given_base or (ROOT / ".ci/last-passed").read_text().strip()
    git = ["git", "-C", str(ROOT)]
    if subprocess.run([*git, "cat-file", "-e", f"{base}^{{commit}}"], check=False, stderr=subprocess.DEVNULL).returncode != 0:
        if given_base:
            sys.exit(f"the base {base} is not a commit of this repository")
        print(f"the history lacks {base}", file=sys.stderr)
        return None
    listings = (["diff", "-z", "--name-only", "--no-renames", base, "--"], ["ls-files", "-z", "--others", "--exclude-standard"])
    changed = sorted(path for listing in listings for path in subprocess.check_output(git + listing, text=True).split("\0") if path)
    print(f"{len(changed)} files differ from {base}", file=sys.stderr)
    return changed
