"""One cluster behind the shipped HAProxy file, and a namespace for each application. The script `run` gives them a network."""

import contextlib
import json
import math
import os
import signal
import sys
import uuid
from pathlib import Path

import httpx
import jobs
import kit
import pytest
import stormo
from cluster import proxy_configuration

kit.ENVIRONMENT.update(AWS_EC2_METADATA_DISABLED="true", PYTHONPATH=f"{kit.PACKAGE / 'src'}:{Path(__file__).parent}")


class Cluster(kit.Cluster):
    front = "127.0.0.1:8080"

    def __init__(self, folder):
        super().__init__(folder)
        for number, gateway in enumerate(self.gateways):
            gateway.kill()
            gateway.command += ["--name", f"g{number}"]
        self.restore()
        (folder / "haproxy.cfg").write_text(proxy_configuration(self.front, [url.removeprefix("http://") for url in self.urls]))
        self.proxy = kit.Process(["haproxy", "-db", "-f", folder / "haproxy.cfg"], folder / "haproxy.log")
        self.client = stormo.Client(f"http://{self.front}", token=kit.TOKEN)
        kit.eventually(self.is_balanced)

    def close(self):
        self.proxy.kill()
        self.stop()

    def is_balanced(self):
        with contextlib.suppress(httpx.TransportError):
            responses = [httpx.get(f"http://{self.front}/ready", trust_env=False, verify=False) for _ in range(4)]
            return len({response.headers.get("X-Served-By") for response in responses} - {None}) == 2

    def create_token(self, *grants, gateways=()):
        """Returns a token that all gateways know."""
        flags = [word for grant in grants for word in ("--allow", grant)]
        token = json.loads(kit.run(kit.BINARY, "token", "create", f"t{uuid.uuid4().hex[:8]}", *flags, "--seeds", self.seeds, "-o", "json"))["token"]

        def is_known(gateway):
            with stormo.Client(gateway.url, token=token, ca=gateway.ca) as client:
                try:
                    return client.get("none") is None
                except stormo.Denied as error:
                    return error.status == 403

        kit.eventually(lambda: all(map(is_known, [*self.gateways, *gateways])))
        return token


class Program(kit.Process):
    """A command of Celery in a process group of its own."""

    def kill(self):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.child.pid, signal.SIGKILL)
        super().kill()

    def wait_until_ready(self):
        kit.eventually(lambda: " ready." in self.log.read_text() or self.child.poll() is not None)
        assert self.child.poll() is None, self.log.read_text()
        return self


class Site:
    """An application with a namespace of its own, and a token with the guide's three grants."""

    # The folder of the package that its programs import.
    package = kit.PACKAGE / "src"

    def __init__(self, cluster, folder):
        self.cluster, self.folder, self.programs = cluster, folder, []
        self.namespace = name = f"n{uuid.uuid4().hex[:8]}"
        self.grants = [f"write:key:{name}/*", f"write:queue:{name}.*", f"write:topic:{name}.*"]
        self.url = f"stormo://:{cluster.create_token(*self.grants)}@{cluster.front}/{name}"
        self.app = jobs.create_app(self.url)

    def use(self):
        self.app.set_current()
        self.app.set_default()
        return self

    def create_queue(self, ack_wait):
        name = f"{self.namespace}.celery"
        self.cluster.client.create_queue(name, name, owns_topic=True, ack_wait=ack_wait, max_attempts=math.inf, dead_letter_topic=f"{name}..rejected")

    def describe(self, queue="celery"):
        return self.cluster.client.describe_queue(f"{self.namespace}.{queue}")

    def count_ready(self, queue=None):
        with self.app.connection() as connection:
            return connection.default_channel.queue_declare(queue or self.app.conf.task_default_queue, passive=True).message_count

    def start(self, *arguments, url=None, module="jobs", **settings):
        return self.start_python("-m", "celery", "-A", module, *arguments, url=url, **settings)

    def start_python(self, *arguments, url=None, **settings):
        variables = {"JOBS_URL": url or self.url, "JOBS_SETTINGS": json.dumps(settings), "PYTHONPATH": f"{self.package}:{Path(__file__).parent}"}
        self.programs.append(Program(["setsid", sys.executable, *arguments], self.folder / f"program{len(self.programs)}.log", **variables))
        return self.programs[-1]

    def start_worker(self, *flags, **settings):
        return self.start("worker", "--loglevel", "info", "--hostname", f"w{len(self.programs)}@test", "--concurrency", "2", *flags, **settings)

    def file(self):
        path = self.folder / uuid.uuid4().hex
        path.touch()
        return path

    def close(self):
        for program in self.programs:
            program.kill()
            print(f"{program.command}:\n{program.log.read_text()[-4000:]}")


@pytest.fixture(scope="session")
def cluster(tmp_path_factory):
    assert os.getpid() == 1, "start these tests with Tests/Process/Celery/run"
    with contextlib.closing(Cluster(tmp_path_factory.mktemp("cluster"))) as cluster:
        yield cluster


@pytest.fixture
def site(cluster, tmp_path):
    with contextlib.closing(Site(cluster, tmp_path)) as site:
        yield site.use()


@pytest.fixture(scope="module")
def shared_site(cluster, tmp_path_factory):
    with contextlib.closing(Site(cluster, tmp_path_factory.mktemp("site"))) as site:
        for worker in [site.start_worker("--events"), site.start_worker("--events", "--pool", "threads")]:
            worker.wait_until_ready()
        yield site


@pytest.fixture
def served(shared_site):
    """A site with the prefork worker w0@test and the threaded worker w1@test."""
    return shared_site.use()
