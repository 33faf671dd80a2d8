"""What `stormo doctor` says about zones, and the commands that it advises."""

import json
import re
import shlex

from cluster import CommandFailed

ZONE_NOTE = "the loss of the zone"


class Report:
    def __init__(self, checks):
        self.problems = [problem for check in checks for problem in check["problems"]]
        self.zone_notes = [note for check in checks if check["name"] == "redundancy" for note in check["notes"] if note.startswith(ZONE_NOTE)]

    @classmethod
    async def read(cls, cluster):
        text = await cluster.command("doctor", "-o", "json", exit_codes=(0, 1, 2))
        if "checks" not in (document := json.loads(text or "{}")):
            raise CommandFailed(f"stormo doctor reached no node: {text}")
        return cls(document["checks"])

    @property
    def lines(self):
        return [f"doctor reports {problem['kind']}: {problem['text']}: {problem['fix']}" for problem in self.problems]

    def commands(self, kind=None):
        """Returns the distinct changes of the ring that the problems of a kind advise, as lists of arguments."""
        fixes = " ".join(problem["fix"] for problem in self.problems if kind in (None, problem["kind"]))
        return [shlex.split(command) for command in dict.fromkeys(re.findall(r"'stormo (ring [^']+)'", fixes))]
