"""The guide's function `change`, with competing writers while a node and a gateway are killed."""

import itertools
import threading

import kit
import stormo
from test_examples import snippets

KEYS = [f"changed/{number}" for number in range(3)]


def test_the_topic_has_every_change_once_and_in_order(cluster):
    with stormo.Client(cluster.urls, token=kit.TOKEN) as client:
        recipe, written, stop = {"stormo": stormo, "client": client}, [], threading.Event()
        exec(snippets("key-changes.md", "python"), recipe)  # noqa: S102 (the manual's own text)

        def write(writer):
            for number, key in enumerate(itertools.takewhile(lambda _: not stop.is_set(), itertools.cycle(KEYS))):
                value = None if number % 7 == 6 else [writer, number]
                recipe["change"](key, value)
                written.append((key, value))

        def await_changes():
            count = len(written) + 60
            kit.eventually(lambda: len(written) >= count)

        writers = [kit.in_background(lambda name=name: write(name)) for name in "ab"]
        try:
            for process in (cluster.nodes[0], cluster.gateways[0]):
                await_changes()
                process.kill()
            await_changes()
        finally:
            stop.set()
            for result in writers:
                result()

        def published():
            records = [record for record in client.read_range("changes") if record.key in KEYS]
            return len(records) >= len(written) and records

        records = kit.eventually(published)
        assert sorted(repr((record.key, record.value)) for record in records) == sorted(map(repr, written))
        for key in KEYS:
            changes = [(record.value, record.headers.get("version")) for record in records if record.key == key]
            versions = [version for value, version in changes if value]
            assert versions == sorted(set(versions))
            entry = client.get(key)
            assert changes[-1] == ((entry.value, entry.version) if entry else (None, None))
