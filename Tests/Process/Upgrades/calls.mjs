// calls.mjs PACKAGE NAME SECONDS-MAX URL...: the twin of calls.py, for the TypeScript package whose index.ts is PACKAGE.

import assert from "node:assert/strict";

const PAUSE_MS = 50;
const [source, name, secondsMax, ...urls] = Deno.args;
const { Client } = await import(source);
const client = new Client(urls, { token: Deno.env.get("TOKEN") });
let isStopping = false;
Deno.addSignalListener("SIGTERM", () => (isStopping = true));

for (const topic of ["records", "audit"]) await client.createTopic(`${name}-${topic}`, { partitions: 1 });
await client.put(`${name}/constant`, "constant");
const firstOffset = (await client.publish(`${name}-records`, 0)).offset;
const kinds = {
  "put": (number) => client.put(`${name}/put/${number}`, number),
  "get": async () => assert.equal((await client.get(`${name}/constant`)).value, "constant"),
  "increment": async (number) => assert.equal(await client.increment(`${name}/counter`), number),
  "put if absent": (number) => client.put(`${name}/new/${number}`, number, { ifAbsent: true }),
  "publish": async (number) => assert.equal((await client.publish(`${name}-records`, number)).offset, firstOffset + number),
  "transact": async (number) => {
    const parts = { writes: [{ increment: `${name}/txn`, by: 1 }], records: [{ topic: `${name}-audit`, value: number }] };
    assert.equal((await client.transact(parts)).writes[0].value, number);
  },
  "lock": () => client.lock(`${name}-brief`, async () => {}),
};

const results = {};
async function repeat([kind, call]) {
  for (let count = 1, isLast = false; !isLast; count++) {
    isLast = isStopping;
    const began = performance.now();
    await call(count);
    results[kind] = { count, seconds: Math.max(results[kind]?.seconds ?? 0, (performance.now() - began) / 1000) };
    if (count === 1 && Object.keys(results).length === Object.keys(kinds).length) console.log("running");
    await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
  }
}

await client.lock(`${name}-held`, async (lock) => {
  await Promise.all(Object.entries(kinds).map(repeat));
  await client.transact({ checks: [lock], reads: [`${name}/constant`] });
});

const valuesOf = (items) => Array.fromAsync(items, (item) => item.value);
const numbers = (first, kind) => Array.from({ length: results[kind].count + 1 - first }, (_, index) => first + index);
for (const [kind, prefix] of [["put", "put"], ["put if absent", "new"]]) {
  assert.deepEqual((await valuesOf(client.scan(`${name}/${prefix}/`))).sort((a, b) => a - b), numbers(1, kind));
}
assert.deepEqual(await valuesOf(client.readRange(`${name}-records`)), numbers(0, "publish"));
assert.deepEqual(await valuesOf(client.readRange(`${name}-audit`)), numbers(1, "transact"));

const longest = Math.max(...Object.values(results).map(({ seconds }) => seconds));
const total = Object.values(results).reduce((sum, { count }) => sum + count, 0);
const times = Object.entries(results).map(([kind, { seconds }]) => `${kind} ${seconds.toFixed(1)}`).join(", ");
console.log(`${name}: ${total} calls, the longest of ${longest.toFixed(1)} s (${times})`);
assert.ok(longest <= Number(secondsMax), `a call took over ${secondsMax} s`);
Deno.exit();
