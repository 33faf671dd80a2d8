"""A backup is of one moment, or it fails."""

import pytest
from cluster import CommandFailed


def test_a_host_that_reaches_one_node_saves_nothing_and_names_the_others(site, tmp_path):
    site.client.put("key", 1)
    folder = tmp_path / "backup"
    with site.cluster.closed_to_commands("n2", "n3"), pytest.raises(CommandFailed, match="n2.*n3|n3.*n2"):
        site.command("backup", "save", folder)
    assert not list(folder.glob("[!.]*"))
    site.command("backup", "save", folder)
    assert list(folder.glob("[!.]*"))
