"""One cluster behind the shipped HAProxy file. The script `run` gives it a network of its own."""

import json
import os
import uuid

import boto3
import botocore.config
import httpx
import kit
import pytest
from cluster import proxy_configuration

ISOLATION = {"AWS_EC2_METADATA_DISABLED": "true", "AWS_CONFIG_FILE": os.devnull, "AWS_SHARED_CREDENTIALS_FILE": os.devnull}


class Cluster(kit.Cluster):
    url = "http://127.0.0.1:8080"

    def __init__(self, folder):
        kit.ENVIRONMENT.update(ISOLATION)
        super().__init__(folder)
        for number, gateway in enumerate(self.gateways):
            gateway.kill()
            gateway.command += ["--name", f"g{number}", "--sqs", "--sqs-partitions", "2", "--manage-partitions-max", "3"]
        self.restore()
        (folder / "haproxy.cfg").write_text(proxy_configuration("127.0.0.1:8080", [url.removeprefix("http://") for url in self.urls]))
        self.proxy = kit.Process(["haproxy", "-db", "-f", folder / "haproxy.cfg"], folder / "haproxy.log")
        self.native = httpx.Client(base_url=self.url, headers={"Authorization": f"Bearer {kit.TOKEN}"}, timeout=30, trust_env=False)
        self.key = self.create_key("tests", "--role", "operator")

    def command(self, *arguments):
        return kit.run(kit.BINARY, *arguments, "--seeds", self.seeds)

    def is_balanced(self):
        """Whether HAProxy uses both gateways in each backend that the tests need."""
        kinds = [{}, {"Authorization": "AWS4-"}, {"X-Amz-Target": "AmazonSQS.ReceiveMessage"}]
        return all(len({self.native.get("/ready", headers=kind).headers.get("X-Served-By") for _ in range(4)} - {None}) == 2 for kind in kinds)

    def create_key(self, name, *rights):
        """Returns an id and a secret that both gateways know."""
        made = json.loads(self.command("token", "create", name, "--sqs", *rights, "-o", "json"))
        headers = {"Authorization": f"Bearer {made['token']}"}
        kit.eventually(lambda: all(self.native.get(f"{url}/queues/none", headers=headers).status_code in (403, 404) for url in self.urls))
        return made["access_key_id"], made["secret_access_key"]

    def connect(self, key=None, url=None, **options):
        key_id, secret = key or self.key
        config = botocore.config.Config(parameter_validation=False, proxies={}, **options)
        return boto3.client("sqs", "eu-south-1", endpoint_url=url or self.url, aws_access_key_id=key_id, aws_secret_access_key=secret, config=config)

    @property
    def variables(self):
        return {"AWS_ACCESS_KEY_ID": self.key[0], "AWS_SECRET_ACCESS_KEY": self.key[1], "AWS_DEFAULT_REGION": "us-east-1"}


@pytest.fixture(scope="session")
def cluster(tmp_path_factory):
    assert os.getpid() == 1, "start these tests with Tests/Process/SQS/run"
    os.environ.update(ISOLATION)
    cluster = Cluster(tmp_path_factory.mktemp("cluster"))
    yield cluster
    cluster.proxy.kill()
    cluster.stop()


@pytest.fixture(scope="session")
def sqs(cluster):
    client = cluster.connect()
    assert client.meta.service_model.protocol == os.environ["SQS_PROTOCOL"]
    return client


@pytest.fixture
def name():
    return f"q{uuid.uuid4().hex[:8]}"
