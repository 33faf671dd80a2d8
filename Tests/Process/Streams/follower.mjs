// follower.mjs PACKAGE TOKEN KINDS URL...: the twin of follower.py, for the TypeScript package whose index.ts is PACKAGE.

const [source, token, kinds, ...urls] = Deno.args;
const { Client } = await import(source);

const changeOf = (event) => event.entry?.value ?? event.kind;
const streams = {
  "topic": [(client) => client.follow("orders", { start: "earliest" }), (record) => record.value],
  "record key": [(client) => client.follow("orders", { start: "earliest", key: "mine" }), (record) => record.value],
  "key": [(client) => client.watchKey("config/mode"), changeOf],
  "prefix": [(client) => client.watch("config/"), changeOf],
  "lock": [(client) => client.watchLock("leader"), (owner) => owner ?? "free"],
};

await Promise.all(kinds.split(",").map(async (kind) => {
  const [open, valueOf] = streams[kind];
  for await (const item of open(new Client(urls, { token }))) {
    if (item?.kind !== "synced") console.log(JSON.stringify([kind, valueOf(item)]));
  }
}));
