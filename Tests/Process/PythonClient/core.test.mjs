// The TypeScript package with scripted responses, for what a real cluster cannot be made to do at will.

import assert from "node:assert/strict";
import test from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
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

test("only waitForRecords: false asks for an early response", async () => {
  const { client, sent } = scripted(json({ reads: [{ absent: true }], writes: [], pending: true }, 202));
  const changes = { records: [{ topic: "t", value: 1 }] };
  await client.transact(changes);
  assert.equal((await client.transact({ ...changes, waitForRecords: false })).pending, true);
  await client.transactWith(["k"], () => changes, { waitForRecords: false });
  await assert.rejects(client.transact({ ...changes, waitForRecords: "no" }), TypeError);
  assert.deepEqual(sent.map(({ headers }) => headers.Prefer), [undefined, "respond-async", undefined, "respond-async"]);
});

test("a fetch that may repeat requests gets no named write id", async () => {
  const offsets = [{ id: "i", deliver_at: "2030-01-01T00:00:00.000Z" }];
  const { client, sent } = scripted(json({ version: "v", token: "t", offsets }, 200, { "Stormo-Time": "0".repeat(16) }));
  await client.put("k", 1);
  await client.put("k", 1, { ifAbsent: true });
  await client.compareAndSet("k", 1, 2);
  await client.publishLater("t", 1, { delay: 5 });
  await client.lock("l", () => {});
  assert.deepEqual(sent.filter(({ url }) => url.includes("?")), []);
});

test("an increment's transaction keeps all 64 bits", async () => {
  const { client } = scripted(() => new Response('{"reads":[],"writes":[{"version":"v","value":-9223372036854775807}]}'));
  assert.equal(await client.increment("k", -1n), -9223372036854775807n);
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

test("a stream that ends resumes at the next gateway, and one that the application ends changes nothing", async () => {
  const held = (owner) => bytewise(`event: held\ndata: {"owner":"${owner}"}\n\n`);
  const { client, sent } = scripted(held("1"), held("2"), held("3"), json({ version: "v" }));
  const stop = new AbortController();
  for await (const owner of client.watchLock("l", { signal: stop.signal })) if (owner === "3") stop.abort();
  await client.put("k", 1);
  assert.equal(sent.map(({ url }) => new URL(url).host[0]).join(""), "abaa");
});

test("a quiet stream resumes at its keep-alive, and an older gateway ends it", async () => {
  // The second connection ends before its `reset`.
  const positions = [4, 8].map((id) => `event: position\ndata: {}\nid: ${id}\n\n`);
  const connections = [bytewise(positions.join("")), bytewise("retry: 2000\n\n")];
  const { client, sent } = scripted(...connections, json({ code: "invalid_parameter" }, 422));
  await assert.rejects(client.follow("t", { key: "k", after: "4" }).next(), { name: "Refused", status: 422 });
  assert.deepEqual(sent.map(({ headers }) => headers["Last-Event-ID"]), ["4", "8", "8"]);
  assert.deepEqual([...new Set(sent.map(({ url }) => new URL(url).search))], ["?from=latest&key=k"]);
  await assert.rejects(client.follow("t", { key: null }).next(), stormo.Refused);
  assert.equal(new URL(sent.at(-1).url).search, "?from=latest");
  assert.throws(() => client.follow("t", { key: 1042 }), /key must be of type string/);
});

const recordEvent = (members = '"value":1') => `id: 6\nevent: record\ndata: {"partition":0,"offset":5,${members}}\n\n`;
const slowly = (outcome) => () => sleep(600).then(outcome);
const ticket = json({ url: "/u", expires_at: "1970-01-01T00:16:41.000Z" });
const positions = (sent) => sent.map(({ url, headers }) => url.endsWith("/stream-tickets") ? "ticket" : headers["Last-Event-ID"]);

test("a stream that opens late begins at its first iteration, by the time of the cluster", async () => {
  const { client, sent } = scripted(slowly(bytewise("id: 9\n\n")), ticket, bytewise("id: 5\n\n"), bytewise(recordEvent()));
  const began = performance.now();
  await client.follow("t").next();
  const [first, asked, moment, resumed] = positions(sent);
  assert.deepEqual([first, asked, moment[0], resumed], [undefined, "ticket", "@", "5"]);
  assert.ok(moment.slice(1) <= 999 && moment.slice(1) >= Math.floor(1000 - (performance.now() - began) / 1000), moment);
  await client.close();
});

test("a stream is kept if it opens at once or has its own start, and goes on without a ticket", async () => {
  const events = bytewise(recordEvent());
  for (const [outcomes, options, expected] of [
    [[events], {}, [undefined]],
    [[slowly(events)], { start: "earliest" }, [undefined]],
    [[slowly(events)], { after: "4" }, ["4"]],
    [[slowly(events), json({ code: "forbidden" }, 403), events], {}, [undefined, "ticket", undefined]],
  ]) {
    const { client, sent } = scripted(...outcomes);
    await client.follow("t", options).next();
    assert.deepEqual(positions(sent), expected);
    await client.close();
  }
});

test("an event has the stored bytes", async () => {
  for (const [members, text] of [['"value":[1,  2],"value_base64":"WzEsDQoyXQ=="', "[1,\r\n2]"], ['"value":[1,  2]', "[1,  2]"]]) {
    const { client } = scripted(bytewise(recordEvent(members)), bytewise(`event: put\ndata: {"key":"k",${members}}\n\n`));
    for (const { data, value } of [(await client.follow("t").next()).value, (await client.watch().next()).value.entry]) {
      assert.deepEqual([new TextDecoder().decode(data), value], [text, [1, 2]]);
    }
    await client.close();
  }
});

test("a waiter keeps its place, and a hanging renewal loses the lock", async () => {
  const later = (request) => request.url.endsWith("renew") ? hang(request) : Response.json({ token: "t" });
  const { client, sent } = scripted(json({ code: "lock_held", place: 17 }, 409), later);
  const untilLost = ({ signal }) => new Promise((resolve) => signal.addEventListener("abort", resolve));
  await assert.rejects(client.lock("l", untilLost, { ttl: 2 }), stormo.LockLost);
  assert.deepEqual(sent.slice(0, 2).map(({ body }) => body.place), [undefined, 17]);
});

test("an aborted wait ends at once, and the lock that it is granted is released before the client closes", async () => {
  const stop = new AbortController();
  let grant;
  const granted = new Promise((resolve) => grant = resolve);
  const late = (request) => (queueMicrotask(() => stop.abort()), Promise.race([granted, hang(request)]));
  const { client, sent } = scripted(late, json({}));
  await assert.rejects(client.lock("l", assert.fail, { signal: stop.signal }), { name: "AbortError" });
  grant(Response.json({ token: "t" }));
  await client.close();
  assert.deepEqual(sent.slice(1).map(({ url, body }) => [new URL(url).pathname, body.token]), [["/lock/release", "t"]]);
});

test("an abort starts no further request, and does not take the lock from a running function", async () => {
  const [early, late] = [new AbortController(), new AbortController()];
  const { client, sent } = scripted(() => (early.abort(), json({ code: "lock_held" }, 409)()), json({ token: "t" }));
  for (const _ of [1, 2]) await assert.rejects(client.lock("l", assert.fail, { signal: early.signal }), { name: "AbortError" });
  await client.lock("l", async (lock) => {
    late.abort();
    await sleep(20);
    assert.deepEqual([lock.held, sent.length], [true, 2]);
  }, { signal: late.signal });
  await client.close();
  assert.equal(sent.length, 3);
});

test("the requests of aborted calls are bounded, and do not keep the client from closing", async () => {
  const { client, sent } = scripted(hang);
  while (sent.length < 260) {
    const stop = new AbortController();
    const call = client.lock("l", assert.fail, { signal: stop.signal });
    stop.abort();
    await assert.rejects(call, { name: "AbortError" });
  }
  assert.equal(sent.filter(({ signal }) => !signal.aborted).length, 256);
  await client.close();
});

test("a redrive is repeated while there is more, up to the letters of its start", async () => {
  const { client, sent } = scripted(json({ count: 2, more: true, until: "u" }), json({ count: 1, more: false }));
  assert.equal(await client.redrive("q"), 3);
  assert.deepEqual(sent.map(({ body }) => body), [{}, { until: "u" }]);
});

test("no method or entry drops an unknown option", async () => {
  const { client, sent } = scripted(json({}));
  const wrong = { wrong: 1 };
  const methods = Object.getOwnPropertyNames(stormo.Client.prototype).filter((name) => !["constructor", "close"].includes(name));
  for (const name of methods) await assert.rejects(async () => await client[name](wrong, wrong, wrong, wrong), /no option "wrong"/);
  assert.throws(() => new stormo.Client("http://a.invalid", wrong), /no option "wrong"/);
  await assert.rejects(client.put("k", 1, { if_absent: true }), /write "ifAbsent"/);
  await assert.rejects(client.put("k", 1, { ifAbsent: "false" }), TypeError);
  await assert.rejects(client.put("k", 1, 60), TypeError);
  await assert.rejects(client.publish("t", 1, { delay: 60 }), /use publishLater/);
  await assert.rejects(client.writeMany([{ delete: "k", if_version: "v" }]), /writes\[0\].*"ifVersion"/);
  await assert.rejects(client.transact({ records: [{ topic: "t", value: 1, delay_sec: 9 }] }), /write "delay"/);
  await assert.rejects(client.transact({ writes: [{ increment: "k", by: null }] }), TypeError);
  await assert.rejects(client.transact({ checks: [{ key: "k", version: "v", value: 1 }] }), TypeError);
  assert.deepEqual(sent, []);
});

test("every call that ends by itself obeys its own timeout", async () => {
  const client = new stormo.Client("http://a.invalid", { fetch: (_, init) => hang(init), timeout: Infinity });
  const [n, none, messages, timed] = ["n", () => null, [message("r")], { timeout: 0.05 }];
  const argumentsOf = {
    put: [n, 1], compareAndSet: [n, 1, 2], update: [n, none], increment: [n, 1], touch: [n, 1], getMany: [[n]],
    writeMany: [[{ delete: n }]], transact: [], transactWith: [[n], none], publish: [n, 1], publishMany: [n, [{ value: 1 }]],
    read: [n, 0], publishLater: [n, 1], publishManyLater: [n, [{ value: 1, delay: 1 }]], cancelScheduled: [n, n],
    putSchedule: [n, n, 1], schedules: [], createQueue: [n, n], peek: [n, "dead"], redrive: [n, undefined], discard: [n, undefined],
    ack: [n, messages], nack: [n, messages], extend: [n, messages], release: [n, messages], reject: [n, messages, n],
    seekQueue: [n, 0],
  };
  const endless = ["constructor", "close", "lock", "work", "consume", "follow", "watch", "watchKey", "watchLock", "snapshots"];
  const names = Object.getOwnPropertyNames(stormo.Client.prototype).filter((name) => !endless.includes(name));
  await Promise.all(names.map((name) => {
    const result = client[name](...argumentsOf[name] ?? [n], name === "publishLater" ? { ...timed, delay: 1 } : timed);
    return assert.rejects(result.next?.() ?? result, /no response within/, name);
  }));
});

test("a record that was read can be published again, also from an iterator", async () => {
  const { client, sent } = scripted(json({ messages: [message("r")] }), json({ offsets: [{ partition: 0, offset: 0 }] }));
  await client.publishMany("t", (await client.receive("q")).values(), { idempotencyKey: undefined });
  assert.deepEqual(sent[1].body.records, [{ value: 1 }]);
});

test("a subclass overrides a method, and can call the original", async () => {
  class Prefixed extends stormo.Client {
    lockOwner(name) {
      return super.lockOwner(`test-${name}`);
    }
  }
  const client = new Prefixed("http://a.invalid", { fetch: (url) => Promise.resolve(Response.json({ owner: url })) });
  assert.match(await client.lockOwner("l"), /name=test-l$/);
});

test("acknowledgements ride on the next receive, and the last one goes alone", async () => {
  for (const method of ["work", "consume"]) {
    const { client, sent } = scripted(json({ messages: [message("a")] }), json({ messages: [message("b")], stale: [] }));
    if (method === "work") await client.work("q", () => {}, { ackWait: 600, limit: 2 });
    else for await (const job of client.consume("q", { ackWait: 600, limit: 2 })) assert.equal(job.lost, false);
    assert.deepEqual(sent.map(({ body }) => [body.ack, body.receipts]), [[undefined, undefined], [["a"], undefined], [undefined, ["b"]]]);
  }
});

test("a loop that blocks extends its batch between jobs, and skips a job that is gone", async () => {
  const { client } = scripted(json({ messages: [message("a"), message("b")] }), json({ messages: [message("c")], stale: ["b"] }));
  const seen = [];
  for await (const job of client.consume("q", { ackWait: 3, batch: 2, limit: 2 })) {
    if (seen.push(job.receipt) === 1) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1100);
  }
  assert.deepEqual(seen, ["a", "c"]);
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
