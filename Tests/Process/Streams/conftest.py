import resource

import kit
import pytest


@pytest.fixture
def cluster(tmp_path):
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    processes = kit.Cluster(tmp_path)
    try:
        processes.restore()
        yield processes
    finally:
        processes.stop()
