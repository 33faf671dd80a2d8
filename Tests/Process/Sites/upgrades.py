"""Drills on a cluster that an earlier program has founded, and that is upgraded in the manual's order."""

import json

from drill import Drill
from ledger import PREFIX
from work import unique

COMMAND_KEYS = 20


class Upgrade(Drill):
    def __init__(self, program, folder, layout, earlier_program):
        super().__init__(earlier_program, folder, layout)
        self._program, self._earlier_program = program, earlier_program

    async def _upgrade(self):
        """Returns the placement that the earlier program has chosen. The upgrade itself must not change its ring."""
        self._begin("the upgrade")
        await self._require(self._problems)
        before = await self._placement()
        for names in self._cluster.upgrade_steps(self._program):
            self._report(await self._cluster.upgrade(names, self._program))
        self._cluster.program = self._program
        await self._require(self._problems)
        if (epoch := (await self._placement()).epoch) != before.epoch:
            self._report([f"the ring has gone from epoch {before.epoch} to {epoch} without a command"])
        return before


class MovingUpgrade(Upgrade):
    """The layout is safe, and the earlier command line, which is the released Swift client, follows the replacement of a zone."""

    async def _examine(self):
        await self._upgrade()
        await self._check_data()
        await self._check_earlier_client()
        await self._check_safety()
        await self._lose_zone()
        await self._check_earlier_client()
        await self._replace_zone()

    async def _check_earlier_client(self):
        """Each client reads what the other has written."""

        def earlier(*arguments):
            return self._cluster.command("kv", *arguments, program=self._earlier_program)

        self._begin(f"{self._step}, with the earlier command line")
        items = map(json.loads, (await earlier("scan", PREFIX, "-o", "jsonl")).splitlines())
        self._report(self._ledger.wrong_keys({item["key"]: json.loads(item["value"]) for item in items}))
        for key in map("command/{}".format, range(COMMAND_KEYS)):
            await self._client.put(key, value := unique())
            if (found := json.loads(await earlier("get", key))) != value:
                self._report([f"it reads {found} from {key} instead of {value}"])
            await earlier("put", key, json.dumps(value := unique()))
            if (found := (await self._client.get(key)).value) != value:
                self._report([f"it has put {value} into {key}, which has {found}"])


class RestingUpgrade(Upgrade):
    """The keys are placed safely, so none may move."""

    async def _examine(self):
        before = await self._upgrade()
        if self._layout.has_zones:
            await self._check_safety()
        else:
            self._report([*self._doctor.lines, *self._doctor.zone_notes])
        if (layout := (await self._placement()).ring.layout) != before.ring.layout:
            self._report([f"the layout has changed from {before.ring.layout} to {layout}"])
        for node in (await self._cluster.status())["nodes"]:
            if copied := node["statistics"]["transfer_ranges_copied_total"]:
                self._report([f"{node['name']} has copied {copied} ranges"])
        await self._check_data()
