// The TypeScript package with scripted responses, for what a real cluster cannot be made to do at will.

import assert from "node:assert/strict";
import test from "node:test";
import * as stormo from "stormo";

/** A client whose requests get the next outcome, and then the last one again. */
function scripted(...outcomes) {
  const sent = [];
  async function fetch(url, init) {
    sent.push({ url, ...init, body: init.body && JSON.parse(init.body) });
    return await (outcomes.length > 1 ? outcomes.shift() : outcomes[0])(sent.at(-1));
  }
  return { sent, client: new stormo.Client(["http://a.invalid", "http://b.invalid"], { fetch, timeout: 3, warn() {} }) };
}

const json = (body, status = 200, headers = {}) => () => Response.json(body, { status, headers });
const hang = ({ signal }) => new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));
const bytewise = (text) => () => {
  const chunks = [...new TextEncoder().encode(text)].map((byte) => Uint8Array.of(byte));
  return new Response(ReadableStream.from(chunks), { headers: { "Content-Type": "text/event-stream" } });
};
const message = (receipt) => ({ receipt, attempt: 1, value: 1 });

test("a value or name that would be changed is refused before any request", async () => {
  const { client, sent } = scripted(json({}));
  for (const value of [undefined, NaN, [undefined], new Map(), { nested: new Uint8Array(1) }, Promise.resolve(), new Date(NaN)]) {
    await assert.rejects(client.put("k", value), TypeError);
  }
  for (const key of ["", ".", ".."]) await assert.rejects(client.delete(key), RangeError);
  await assert.rejects(client.transact({ check: [], writes: [{ delete: "k" }] }), /no part "check"/);
  assert.deepEqual(sent, []);
});

test("a hanging gateway is left, with the same idempotency key", async () => {
  const { client, sent } = scripted(hang, json({ version: "v" }));
  assert.deepEqual([await client.put("k", 1), await client.put("k", 1)], ["v", "v"]);
  const keys = sent.map(({ headers }) => headers["Idempotency-Key"]);
  assert.deepEqual([sent.map(({ url }) => new URL(url).host[0]).join(""), keys.map((key) => key === keys[0])], ["abb", [true, true, false]]);
});

test("an unknown outcome stays unknown, and a rate limit holds for all gateways", async () => {
  const limited = json({ code: "rate_limited" }, 429, { "Retry-After": "60" });
  for (const later of [limited, json({ code: "invalid_token" }, 401), json({ code: "outcome_unknown" }, 504)]) {
    await assert.rejects(scripted(() => new Response("<html>", { status: 503 }), later).client.put("k", 1), stormo.OutcomeUnknown);
  }
  await assert.rejects(scripted(limited, json({})).client.put("k", 1), { name: "Unavailable", retryAfter: 60 });
  await assert.rejects(scripted(() => new Response("<html>")).client.get("k"), /not a response of Stormo/);
});

test("a watch that is cut off in its initial state starts again, and ends with its signal", async () => {
  const put = (key) => `id: ${key.length}\nevent: put\ndata: {"key":"${key}","value":"é😀"}\n\n`;
  const { client } = scripted(bytewise(`${put("gone")}id: 2\nevent: sy`), bytewise(`${put("kept")}event: synced\ndata: {}\n\n`));
  const [stop, states] = [new AbortController(), []];
  for await (const state of client.snapshots("", { signal: stop.signal })) {
    states.push([...state]);
    stop.abort();
  }
  assert.deepEqual(states, [[["kept", "é😀"]]]);
});

test("a waiter keeps its place, and a hanging renewal loses the lock", async () => {
  const later = (request) => request.url.endsWith("renew") ? hang(request) : Response.json({ token: "t" });
  const { client, sent } = scripted(json({ code: "lock_held", place: 17 }, 409), later);
  const untilLost = ({ signal }) => new Promise((resolve) => signal.addEventListener("abort", resolve));
  await assert.rejects(client.lock("l", untilLost, { ttl: 2 }), stormo.LockLost);
  assert.deepEqual(sent.slice(0, 2).map(({ body }) => body.place), [undefined, 17]);
});

test("a redrive is repeated while there is more", async () => {
  assert.equal(await scripted(json({ count: 2, more: true }), json({ count: 1, more: false })).client.redrive("q"), 3);
});

test("closing the client returns a running job", async () => {
  const { client, sent } = scripted(json({ messages: [message("r")] }), json({ stale: [] }));
  await assert.rejects(client.work("q", () => client.close(), { ackWait: 600 }), stormo.ClientClosed);
  assert.deepEqual(sent.map(({ url }) => url.split("/").at(-1)), ["receive", "nack"]);
});

test("a worker gives up when too many handlers never end", async () => {
  const { client } = scripted(json({ messages: [message("r")], stale: [] }));
  await assert.rejects(client.work("q", () => new Promise(() => {}), { ackWait: 600, timeLimit: 0.001 }), /18 handlers still run/);
});
