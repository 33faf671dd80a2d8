"""follower.py TOKEN KINDS URL...: follows a stream of each kind, and prints the kind and the value of every item. follower.mjs is its twin.

Each stream has a client of its own, so that none is helped by another one's change of gateway."""

import asyncio
import json
import sys

import stormo

STREAMS = {
    "topic": lambda client: (record.value async for record in client.follow("orders", start="earliest")),
    "record key": lambda client: (record.value async for record in client.follow("orders", start="earliest", key="mine")),
    "key": lambda client: (change_of(event) async for event in client.watch_key("config/mode") if event.kind != "synced"),
    "prefix": lambda client: (change_of(event) async for event in client.watch("config/") if event.kind != "synced"),
    "lock": lambda client: (owner or "free" async for owner in client.watch_lock("leader")),
}


def change_of(event):
    return event.entry.value if event.entry else event.kind


async def follow(kind, token, urls):
    async with stormo.AsyncClient(urls, token=token) as client:
        async for value in STREAMS[kind](client):
            print(json.dumps([kind, value]), flush=True)


async def main(token, kinds, *urls):
    await asyncio.gather(*(follow(kind, token, urls) for kind in kinds.split(",")))


asyncio.run(main(*sys.argv[1:]))
