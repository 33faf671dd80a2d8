"""Workers start and work off a backlog while the nodes are read-only."""

import contextlib

import conftest
import jobs
import kit
import pytest
import stormo
from cluster import Disk
from kombu.exceptions import OperationalError

WAIT = kit.PATIENCE_SECONDS
TASKS = 20


@pytest.fixture
def disk(tmp_path):
    disk = Disk(tmp_path / "disk", 2048)
    disk.data.mkdir()
    yield disk
    disk.remove()


@pytest.fixture
def cluster(disk):
    with contextlib.closing(conftest.Cluster(disk.data)) as cluster:
        yield cluster


def is_read_only(cluster):
    try:
        cluster.client.put("room", 1, timeout=12)
    except stormo.StormoError as error:
        return error.code == "read_only"
    return False


@pytest.mark.parametrize("has_had_workers", [True, False])
def test_a_worker_starts_and_takes_commands_once_there_is_room(site, disk, has_had_workers):
    settings, path = {"task_queues": None, "task_ignore_result": True}, site.file()
    if has_had_workers:
        site.start_worker(**settings).wait_until_ready().kill()
    for number in range(TASKS):
        jobs.record.apply_async([number, str(path)], ignore_result=True)
    with disk.filled(4 << 20):
        kit.eventually(lambda: is_read_only(site.cluster))
        with pytest.raises(OperationalError, match="read_only"):
            jobs.echo.delay(1)
        worker = site.start_worker(**settings).wait_until_ready()
        kit.eventually(lambda: site.describe()["settled"] == TASKS)
        assert sorted(map(int, path.read_text().split())) == list(range(TASKS))
        assert "disks are full" in worker.log.read_text()
    kit.eventually(lambda: not is_read_only(site.cluster))
    kit.eventually(lambda: site.app.control.ping(limit=1))
