"""Runs the package's maintainer scripts on a temporary root, with Debian's deb-systemd-invoke and a recording systemctl."""

import os
import re
import subprocess
import tempfile
import unittest
from pathlib import Path

DEPLOY = Path(__file__).resolve().parents[3] / "deploy"
SYSTEMCTL = """
if [ "$1" = list-units ]; then
  printf '%s loaded active running Stormo\\n' stormo-node.service stormo-agent@mqtt.service
else
  echo "$@" >> "$DPKG_ROOT/calls"
fi
"""


class MaintainerScripts(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.root = Path(folder.name)
        for name in ("bin", "etc/stormo", "run/systemd/system", "usr/sbin", "usr/lib/stormo"):
            (self.root / name).mkdir(parents=True)
        self.install("bin/systemctl", SYSTEMCTL)
        self.install("usr/lib/stormo/running.sh", "echo stormo-node 2; echo stormo-agent@mqtt 2")
        self.install("bin/getent", "exit 0")
        self.install("bin/chown", 'shift; ls -d "$@" > /dev/null')

    def install(self, path, text):
        (self.root / path).write_text(f"#!/bin/sh\n{text}\n")
        (self.root / path).chmod(0o755)

    def calls_of(self, script, *arguments):
        """Returns what the script asks of systemctl."""
        text = re.sub(r" /(etc|run)/", rf" {self.root}/\1/", (DEPLOY / "deb" / script).read_text())
        text = text.replace("/usr/lib/", f"{self.root}/usr/lib/").replace("@PROTOCOL@", "2")
        environment = {"PATH": f"{self.root}/bin:{os.environ['PATH']}", "DPKG_ROOT": str(self.root)}
        self.output = subprocess.check_output(["sh", "-c", text, script, *arguments], env=environment, text=True, timeout=30)
        return (self.root / "calls").read_text().splitlines()

    def test_a_first_installation_protects_the_configuration_and_starts_nothing(self):
        configuration = self.root / "etc/stormo/stormo.yaml"
        configuration.touch(0o644)
        self.assertEqual(self.calls_of("postinst", "configure", ""), ["daemon-reload"])
        self.assertEqual(configuration.stat().st_mode & 0o777, 0o640)

    def test_an_upgrade_without_a_configuration_file_restarts_the_services(self):
        restarts = ["try-restart stormo-node.service", "try-restart stormo-agent@mqtt.service"]
        self.assertEqual(self.calls_of("postinst", "configure", "0.1.0"), ["daemon-reload", *restarts])

    def test_an_upgrade_to_another_protocol_restarts_nothing_and_names_the_next_step(self):
        for running in ("echo stormo-node 2; echo stormo-agent@mqtt 1", "echo stormo-node 12", "exit 1"):
            with self.subTest(running):
                self.install("usr/lib/stormo/running.sh", running)
                self.assertEqual(set(self.calls_of("postinst", "configure", "0.8.0")), {"daemon-reload"})
                self.assertIn("restart all hosts' services together", self.output)

    def test_the_next_step_names_the_services_of_this_host(self):
        self.install("usr/lib/stormo/running.sh", "echo stormo-gateway 1; echo stormo-node@2 1; echo stormo-agent@mqtt 1")
        self.calls_of("postinst", "configure", "0.8.0")
        for verb in ("stop", "start"):
            self.assertIn(f"systemctl {verb} stormo-gateway stormo-agent@mqtt\n", self.output)

    def test_the_policy_can_forbid_the_restart_of_one_service(self):
        self.install("usr/sbin/policy-rc.d", '[ "$1" != stormo-node.service ] || exit 101')
        self.assertEqual(self.calls_of("postinst", "configure", "0.1.0")[1:], ["try-restart stormo-agent@mqtt.service"])

    def test_the_installer_restarts_the_services_itself(self):
        (self.root / "run/stormo-installation").touch()
        self.assertEqual(self.calls_of("postinst", "configure", "0.1.0"), ["daemon-reload"])

    def test_a_removal_stops_the_services_and_disables_every_unit(self):
        *stops, disabling = self.calls_of("prerm", "remove")
        self.assertEqual(stops, ["stop stormo-node.service", "stop stormo-agent@mqtt.service"])
        verb, *units = (word.removesuffix(".service") for word in disabling.split())
        self.assertEqual((verb, set(units)), ("disable", {unit.stem for unit in (DEPLOY / "systemd").iterdir()}))


if __name__ == "__main__":
    unittest.main()
