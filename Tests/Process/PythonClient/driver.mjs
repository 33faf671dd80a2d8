// Performs the steps of scenarios.py with the TypeScript package: one JSON line in, one JSON line out. drivers.py has its twin.

import { Buffer } from "node:buffer";
import process from "node:process";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import * as stormo from "stormo";

const kept = new Map();
let client;

/** A rival outdates the first decision, which acknowledges the job. */
function decideTwice(job, second) {
  const key = `${job.queue}/${job.offset}`;
  const seconds = {
    nothing: null,
    write: { writes: [{ put: key, value: 2 }] },
    commit: { acks: [job] },
    conflict: { checks: [{ key, absent: true }], acks: [job] },
  };
  return client.transactWith([key], async (entry) => {
    if (entry) return second in seconds ? seconds[second] : Promise.reject(new RangeError(second));
    await client.put(key, 1);
    return { acks: [job] };
  });
}

async function act(job) {
  for (const action of job.attempt === 1 ? job.value.split(" ") : []) {
    if (action === "raise") throw new TypeError("bad job");
    if (action === "retry") job.retry(new TypeError("\ud800" + "long ".repeat(20_000)));
    if (action === "postpone") job.retry("later", { delay: 8 * 86_400 });
    if (action === "reject") job.reject("no use");
    if (action === "ack") job.ack();
    if (action === "slow") await sleep(200);
    if (action === "commit" || action === "conflict") {
      const writes = [{ increment: job.queue, min: action === "commit" ? 0 : 99 }];
      await client.transact({ writes, acks: [job] }).catch(() => {});
    }
    if (action.startsWith("outdated-")) await decideTwice(job, action.replace("outdated-", "")).catch(() => {});
    while (action === "hang" && !job.lost) await sleep(10);
  }
}

const composite = {
  async connect(gateways, options) {
    await client?.close();
    client = new stormo.Client(gateways, { ...options, warn() {} });
  },
  methods: () => Object.getOwnPropertyNames(stormo.Client.prototype).filter((name) => name !== "constructor"),
  value: (value) => value,
  next: async (stream) => (await stream.next()).value,
  async all(method, ...args) {
    const items = [];
    for await (const item of client[method](...args)) items.push(item);
    return items;
  },
  enter: (name, options) =>
    new Promise((entered, failed) => {
      const ended = client.lock(name, (lock) =>
        new Promise((leave) => {
          kept.set(lock, { leave, ended });
          entered(lock);
        }), options);
      ended.catch(failed);
    }),
  leave(lock) {
    kept.get(lock).leave();
    return kept.get(lock).ended;
  },
  async doubleContended(method, key) {
    async function double(value) {
      if (value === 1) await client.put(key, 10);
      return value * 2;
    }
    if (method === "update") await client.update(key, double);
    else await client.transactWith([key], async ({ value }) => ({ writes: [{ put: key, value: await double(value) }] }));
  },
  async addOne(method, key) {
    if (method === "update") await client.update(key, (value) => value + 1);
    else await client.transactWith([key], ({ value }) => ({ writes: [{ put: key, value: value + 1 }] }));
  },
  async work(queues, options) {
    const result = { jobs: [], peak: 0, besideAlone: false };
    const running = new Set();
    const stop = new AbortController();
    await client.work(queues, async (job) => {
      result.jobs.push(`${job.value}#${job.attempt}`);
      result.peak = Math.max(result.peak, running.add(job).size);
      result.besideAlone ||= running.size > 1 && [...running].some(({ alone }) => alone);
      if (job.value === "stop slow") stop.abort();
      while (job.value === "meet" && result.peak < options.concurrency) await sleep(10);
      if (job.alone) await sleep(200);
      await act(job).finally(() => running.delete(job));
    }, { ...options, signal: stop.signal });
    return result;
  },
  async consume(queue, options) {
    const jobs = [];
    for await (const job of client.consume(queue, options)) {
      jobs.push(`${job.value}#${job.attempt}`);
      await act(job);
      if (job.value.endsWith("break")) break;
    }
    return jobs;
  },
};

function revive(_, value) {
  if (value?.$kept) return value.$kept.slice(1).reduce((parent, member) => parent[member], kept.get(value.$kept[0]));
  if (value?.$bytes) return Buffer.from(value.$bytes);
  if (value?.$integer) return BigInt(value.$integer);
  return value?.$time ? new Date(value.$time) : value;
}

function flatten(name, value) {
  const original = this[name];
  if (original instanceof Date) return { $time: original.getTime() };
  if (value instanceof Uint8Array) return { $bytes: [...value] };
  if (value instanceof Error) return { name: value.name, message: value.message, code: value.code };
  if (value instanceof Map) return Object.fromEntries(value);
  return typeof value === "bigint" ? { $integer: String(value) } : value ?? null;
}

for await (const line of createInterface({ input: process.stdin })) {
  const { method, args, keep } = JSON.parse(line, revive);
  const outcome = await Promise.resolve().then(() => (composite[method] ?? client[method]).apply(client, args))
    .then((gives) => ({ gives }), (raises) => ({ raises }));
  kept.set(keep, outcome.raises ?? outcome.gives);
  console.log(JSON.stringify(outcome, flatten));
}
await client?.close();
