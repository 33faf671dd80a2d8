"""Each file of tests has a cluster of its own."""

import kit
import pytest


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    processes = kit.Cluster(tmp_path_factory.mktemp("cluster"))
    try:
        processes.restore()
        yield processes
    finally:
        processes.stop()
