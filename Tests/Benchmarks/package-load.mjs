// The program of package_load.py, for Node: `node package-load.mjs PACKAGE/dist/index.js URL`.

import { randomUUID } from "node:crypto";
import process from "node:process";
import { createInterface } from "node:readline";

const KEYS = 500;
const JOBS_PER_PUBLISH = 100;

const { Client } = await import(process.argv[2]);
const client = new Client(process.argv[3], { token: process.env.ADMIN_TOKEN });
const value = (id) => ({ id, text: `${randomUUID()}--------${randomUUID()}` });
const steps = {
  put: (number) => client.put(`k${number % KEYS}`, value(number)),
  get: (number) => client.get(`k${number % KEYS}`),
  publish: (number) => client.publish("t", value(number)),
};

async function repeat(step, atOnce, seconds) {
  const end = performance.now() + seconds * 1000;
  let count = 0;
  await Promise.all(Array.from({ length: atOnce }, async () => {
    while (performance.now() < end) await step(count++);
  }));
  return count;
}

async function fill(queue, count) {
  await client.createTopic(queue);
  await client.createQueue(queue, queue);
  for (let first = 0; first < count; first += JOBS_PER_PUBLISH) {
    await client.publishMany(queue, Array.from({ length: JOBS_PER_PUBLISH }, (_, n) => ({ value: value(first + n) })));
  }
}

for await (const line of createInterface({ input: process.stdin })) {
  const [what, atOnce, seconds, jobs] = JSON.parse(line);
  const queue = `j${randomUUID()}`;
  if (what === "jobs") await fill(queue, jobs);
  const [began, used] = [performance.now(), process.cpuUsage()];
  const count = what === "jobs"
    ? await client.work(queue, (job) => job.value.id, { concurrency: atOnce, limit: jobs }).then(() => jobs)
    : await repeat(steps[what], atOnce, seconds);
  const { user, system } = process.cpuUsage(used);
  console.log(JSON.stringify([count, (performance.now() - began) / 1000, (user + system) / 1e6]));
}
