"""A process that works on the queues of some loads until it is killed: worker.py URL FOLDER LOAD..."""

import asyncio
import logging
import sys
from pathlib import Path

import stormo
from cluster import TOKEN
from evidence import OUTAGES
from loads import ordered, transfers

WORK = {"ordered": ordered.work, "transfers": transfers.work}
# Shorter than a fault, so that requests end in every way.
REQUEST_SECONDS = 6


async def outlast_outages(work, client, folder):
    while True:
        try:
            await work(client, folder)
        except OUTAGES as error:
            logging.getLogger("soak").warning("%r", error)
            await asyncio.sleep(0.2)


async def main(url, folder, *loads):
    async with stormo.AsyncClient(url, token=TOKEN, timeout=REQUEST_SECONDS) as client:
        await asyncio.gather(*(outlast_outages(WORK[name], client, Path(folder)) for name in loads))


if __name__ == "__main__":
    logging.basicConfig(format="%(asctime)s %(message)s")
    asyncio.run(main(*sys.argv[1:]))
