"""The process suites: every suite of the module `ProcessTests`, which needs no entry here, and the scripts of Tests/Process."""

import os
import re
from pathlib import Path

from job import Job
from lanes import isolation

PROJECT = Path(__file__).resolve().parents[3]
SCRIPTS = PROJECT / "Tests/Process"
PYTHON = PROJECT / ".build/python/bin/python"
[LAST_RELEASE] = (path.parent for path in SCRIPTS.glob("Released/*/clients.tar.xz"))
SWIFT_PREFIX = r"ProcessTests\.(?:ProcessTests/)?"
SOAK_FAULTS = "kill kill-gateway kill-most kill-workers sick-topic pause cut full-disk slow-disk wrong-clock clock-leap replace"

# A suite is `usual` unless its name begins with one of these. CI runs the usual ones.
TIERS = {
    "slow": (
        "BigHostInstallationTests", "InstallationTests", "InventoryTests", "SwiftPackageTests", "SiteLoss", "LostZone", "CeleryOracle/stormo/",
        "RetrySweep/whole", "WorkerModel/whole", "Soak/zones", "Outages/whole", "Views/whole", "Sites/whole",
    ),
    "upgrade": ("Upgrade",),
    # These record how other programs behave, so only a changed scenario needs them.
    "reference": ("CeleryOracle/rabbitmq/",),
}
# These fail for lack of CPU time beside other suites. Outages assert a short pause, or that no follower falls behind. A part of the
# sweep keeps two cores busy by itself, and its own reads must succeed. Compressing the Debian package takes both cores too.
# The dashboards are drawn in software, while the simulators run at sixty times their speed.
# Ten thousand watches must resume within ten seconds. Views rightly blame a node that gets no CPU time, and so does `doctor` in Sites.
# A detector must publish twelve thousand alerts within ninety seconds.
# The import's page is drawn in software too, and its script must end within 150 seconds.
# A restart of everything must pause calls for at most five seconds.
ALONE = (
    "Outages/", "Views/", "Sites/", "Upgrade/sites", "Upgrade/views", "Streams/watches", "RetrySweep/whole", "PackageTests", "DashboardTests",
    "EnergyTests", "ImportTests", "Restart", "Upgrade/programs", "Upgrade/installer", "Upgrade/soak",
)


def tier_of(name):
    return next((tier for tier, prefixes in TIERS.items() if name.startswith(prefixes)), "usual")


def swift_suites(binary):
    suites = {}
    for test in binary.tests:
        # `make measure` runs the measurements.
        if (match := re.match(rf"{SWIFT_PREFIX}(\w+)/", test)) and not match[1].endswith("Measurements"):
            suites.setdefault(match[1], []).append(test)
    return [binary.job(name, tests, f"^{SWIFT_PREFIX}{name}/") for name, tests in suites.items()]


def script(name, command, proof, seconds_max=600, needs=(), needs_namespaces=False, obstacle=None, **variables):
    """A script gets none of the caller's variables, which could name a real cluster or a proxy."""
    if missing := [path for path in (command[0], *needs) if not os.access(path, os.X_OK)]:
        obstacle = f"{missing[0]} is missing: run `make test-tools`"
    elif needs_namespaces and not isolation():
        obstacle = "this machine gives no namespaces"
    environment = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "{folder}", "PYTHONDONTWRITEBYTECODE": "1", **variables}
    return Job(name, command, proof, environment, seconds_max, obstacle)


def script_suites(program, earlier_program):
    def pytest(name, command, seconds_max, **options):
        flags = ["--verbosity=-1", "--tb=short", "-rfEs", "--basetemp", "{folder}/pytest"]
        return script(name, [*command, *flags], r"\d+ passed", seconds_max, needs=[PYTHON], STORMO_BINARY=program, **options)

    def tests_in(name, path, selection="", seconds_max=600):
        return pytest(name, [PYTHON, "-m", "pytest", SCRIPTS / path, "-k", selection], seconds_max)

    def isolated(name, folder, *arguments, **options):
        return pytest(name, [SCRIPTS / folder / "run", *arguments], 500, needs_namespaces=True, **options)

    def drill(name, file, obstacle=None, **variables):
        # The package's build finds the toolchain's licence by the `swiftc` on the path.
        return script(
            name, [SCRIPTS / "Deployment" / file, program, "{folder}/drill"], "the drill has passed", 1200,
            needs=["/usr/sbin/sshd"], needs_namespaces=True, obstacle="it needs root" if os.geteuid() else obstacle, PATH=os.environ["PATH"],
            **variables,
        )

    def soak(name, *arguments, obstacle=None):
        command = [PYTHON, SCRIPTS / "Soak/soak.py", program, "--seed", "119", *arguments]
        return script(name, command, "verdict: PASSED", 590, needs_namespaces=True, obstacle=obstacle)

    upgrade_obstacle = None if earlier_program else "an earlier version is needed"
    outages = "two-of-ten-killed or half-connected"
    views = "test_comparison or one-of-three-killed or all-disks-full or gateway-cut-off or two-replicas-killed"
    sites = "half-of-the-nodes or five-replicas or unsafe-large-zone"
    both = "test_browser or test_examples or test_scenarios or test_workers"
    separate = "test_worker_model or test_sharing or test_named_ids or test_interruptions or test_sweep or test_locks"
    proxies = "test_proxies or test_live_page"
    # Each worker meets one kind of queue.
    sample = "[sync-owning] or [asyncio-ordered] or [node-owning_ordered] or [command-shared]"
    return [
        tests_in("PythonClient/both-packages", "PythonClient", both),
        tests_in("PythonClient/worker-model", "PythonClient/test_worker_model.py", sample),
        *(
            tests_in(f"WorkerModel/whole/{queue}", "PythonClient/test_worker_model.py", f"not ({sample}) and -{queue}]")
            for queue in ("shared", "owning", "ordered", "owning_ordered")
        ),
        tests_in("PythonClient/sharing", "PythonClient", "test_sharing"),
        tests_in("PythonClient/locks", "PythonClient", "test_locks"),
        tests_in("PythonClient/named-ids", "PythonClient", "test_named_ids"),
        tests_in("PythonClient/interruptions", "PythonClient/test_interruptions.py"),
        tests_in("PythonClient/rest", "PythonClient", f"not ({both} or {separate})"),
        tests_in("RetrySweep/sample", "PythonClient/test_sweep.py", "not test_whole_sweep"),
        *(tests_in(f"RetrySweep/whole/{part}", "PythonClient/test_sweep.py", f"test_whole_sweep[{part}]", 1200) for part in range(11)),
        tests_in("Guard", "Guard"),
        tests_in("Streams/topics", "Streams/test_streams.py"),
        tests_in("Streams/watches", "Streams/test_watches.py"),
        isolated("Streams/cut-off-site", "Streams", "test_cut_off_site.py"),
        tests_in("MAVLinkBridge", "MAVLinkBridge"),
        tests_in("OrderedCopy", "OrderedCopy", seconds_max=400),
        tests_in("Recipes/go", "Recipes", "test_go_client", 400),
        tests_in("Recipes/proxies", "Recipes", proxies, 400),
        tests_in("Recipes/tabs", "Recipes", "test_tabs", 400),
        tests_in("Recipes/rest", "Recipes", f"not (test_go_client or {proxies} or test_tabs)", 400),
        isolated("Celery/tasks", "Celery", "test_rules.py", "test_tasks.py"),
        isolated("Celery/workers", "Celery", "test_workers.py"),
        isolated("Celery/faults", "Celery", "test_faults.py"),
        isolated("Celery/full-disks", "Celery", "test_full_disks.py"),
        *(
            isolated(f"CeleryOracle/{broker}/{pool}", "Celery", "test_oracle.py", "-k", f"[{broker}- and -{pool}-")
            for broker in ("stormo", "rabbitmq")
            for pool in ("prefork", "threads", "gevent", "solo")
        ),
        isolated("SQS/json", "SQS", "json"),
        isolated("SQS/query", "SQS", "query", "test_actions.py"),
        isolated("Defaults/retention", "Defaults", "test_retention.py"),
        isolated("Defaults/repeats", "Defaults", "test_repeats.py"),
        isolated("Defaults/rest", "Defaults", "--ignore=test_retention.py", "--ignore=test_repeats.py"),
        isolated("Outages/sample", "Outages", "-k", outages),
        isolated("Outages/whole/fixed", "Outages", "-k", f"test_fixed and not ({outages})"),
        *(isolated(f"Outages/whole/{seeds}", "Outages", "-k", "test_drawn", "--seeds", seeds) for seeds in ("1-6", "7-12", "13-18")),
        isolated("Views/sample", "Views", "-k", views),
        isolated("Views/whole/frozen", "Views", "-k", "test_fixed and frozen"),
        isolated("Views/whole/fixed", "Views", "-k", f"test_fixed and not (frozen or {views})"),
        *(isolated(f"Views/whole/{seed}-{seed + 4}", "Views", "-k", "test_drawn", "--seeds", f"{seed}-{seed + 4}") for seed in range(1, 41, 5)),
        isolated("Sites/sample", "Sites", "-k", f"test_fixed and ({sites})"),
        isolated("Sites/whole/fixed", "Sites", "-k", f"test_fixed and not ({sites})"),
        *(isolated(f"Sites/whole/{seeds}", "Sites", "-k", "test_drawn", "--seeds", seeds) for seeds in ("1-6", "7-12", "13-18")),
        soak("Soak/faults", "--seconds", "120", "--faults", *SOAK_FAULTS.split()),
        soak("Soak/recoveries", "--seconds", "40", "--faults", "boot-behind", "unclean-election"),
        soak("Soak/zones", "--shape", "zones", "--seconds", "160"),
        soak("Soak/month", "--month"),
        isolated("Restart", "Upgrades", "-s", "test_restart.py"),
        isolated("Upgrade/programs", "Upgrades", "-s", "--ignore=test_restart.py", obstacle=upgrade_obstacle, STORMO_EARLIER_BINARY=earlier_program),
        drill("Upgrade/installer", "upgrade.sh", obstacle=upgrade_obstacle, EARLIER_BINARY=earlier_program),
        soak("Upgrade/soak", "--upgrade-from", earlier_program, obstacle=upgrade_obstacle),
        soak("Upgrade/rolling", "--upgrade-from", program),
        *(
            isolated(f"Upgrade/{folder.lower()}", folder, "-k", "test_upgrade", obstacle=upgrade_obstacle, STORMO_EARLIER_BINARY=earlier_program or "")
            for folder in ("Sites", "Views")
        ),
        *(
            script(
                f"ReleasedClients/{packages}-packages",
                [PYTHON, SCRIPTS / "Released/released_clients.py", packages, program, LAST_RELEASE], r"\d+ passed",
            )
            for packages in ("released", "present")
        ),
        script("Migration", ["/usr/bin/python3", SCRIPTS / "Migration/migration.py", program, "12000"], "the guide holds"),
        script("Tour", ["/usr/bin/python3", SCRIPTS / "Tour/tour.py", program, "12000"], "the tour works"),
        script(
            "Deployment/package-scripts", ["/usr/bin/python3", SCRIPTS / "Deployment/package_scripts.py"], "OK", 30,
            needs=["/usr/bin/deb-systemd-invoke"],
        ),
        script("Deployment/alert-rules", ["/usr/bin/promtool", "test", "rules", SCRIPTS / "Deployment/alerts.test.yml"], "SUCCESS", 30),
        script("Deployment/restores", ["/usr/bin/python3", "-B", SCRIPTS / "Deployment/restores.py", program], "the restores hold", 400),
        drill("SiteLoss", "site-loss.sh"),
        drill("LostZone", "lost-zone.sh"),
    ]
