"""A gateway that wakes does not repeat a call that another one has completed on full disks."""

import contextlib
import time

import kit
import stormo
from cluster import TOKEN


def test_a_late_deletion_or_setting_does_not_act_again(site):
    with stormo.Client(site.urls[1], token=TOKEN) as other, stormo.Client(site.urls, token=TOKEN) as second:
        other.create_queue("jobs", "jobs", owns_topic=True)
        other.put("old/1", 1)
        for client in (site.client, second):
            client.get("old/1")
        with contextlib.ExitStack() as frozen:
            with site.full_disks():
                frozen.enter_context(site.cluster.servers["g1"].paused())
                altered = kit.in_background(lambda: second.alter_queue("jobs", max_attempts=7))
                assert site.client.delete_prefix("old/") == 1
                altered()
            other.put("old/2", 2)
            other.alter_queue("jobs", max_attempts=9)
        kit.eventually(lambda: site.status_of("GET", "/kv/room") == 200)
        time.sleep(2)
        assert other.get("old/2").value == 2
        assert other.describe_queue("jobs")["max_attempts"] == 9
