"""The files that differ between the working tree and the last commit that passed CI."""

import re
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
GIT = ["git", "-C", str(ROOT)]


def add_base_option(parser):
    parser.add_argument("--base", help="the commit to compare with (default: the one in .ci/last-passed)")


def ask_git(*arguments):
    """Returns git's output, or None if it fails."""
    result = subprocess.run([*GIT, *arguments], check=False, capture_output=True, text=True)
    return result.stdout.strip() if result.returncode == 0 else None


def recorded_base():
    """Returns None unless the recorded commit is an ancestor. A name such as HEAD would move with every commit, and hide all changes."""
    base = (ROOT / ".ci/last-passed").read_text().strip()
    if not re.fullmatch(r"[0-9a-f]{40}", base):
        sys.exit(f".ci/last-passed must hold the full hash of a commit, found '{base}'")
    if ask_git("merge-base", "--is-ancestor", base, "HEAD") is None:
        print(f"the history lacks {base}", file=sys.stderr)
        return None
    return base


def changed_paths(given_base):
    """Returns None if the history lacks the default base, as in a shallow clone or an archive. A renamed file counts under both names."""
    if given_base and ask_git("cat-file", "-e", f"{given_base}^{{commit}}") is None:
        sys.exit(f"the base {given_base} is not a commit of this repository")
    if not (base := given_base or recorded_base()):
        return None
    listings = (["diff", "-z", "--name-only", "--no-renames", base, "--"], ["ls-files", "-z", "--others", "--exclude-standard"])
    changed = sorted(path for listing in listings for path in subprocess.check_output(GIT + listing, text=True).split("\0") if path)
    print(f"{len(changed)} files differ from {base}", file=sys.stderr)
    return changed
