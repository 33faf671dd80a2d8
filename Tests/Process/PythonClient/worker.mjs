// The TypeScript worker of test_worker_model.py.

import { appendFileSync, existsSync } from "node:fs";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { Client } from "stormo";

const [gateway, folder, concurrency, ...queues] = process.argv.slice(2);

/** Acts as packages for exit hooks do: it lets the signal end the process unless it finds another listener. */
function exitIfLastListener() {
  if (process.listenerCount("SIGTERM") > 1) return;
  process.off("SIGTERM", exitIfLastListener);
  process.kill(process.pid, "SIGTERM");
}

async function handle({ value, attempt, signal }) {
  const log = (event) => appendFileSync(`${folder}/events`, `${event} ${value} ${attempt} ${process.pid} 0\n`);
  log("begin");
  while (value.includes("hold") && !existsSync(`${folder}/${value}`)) {
    if (signal.aborted) return log("lost");
    await sleep(50);
  }
  if (value.includes("block")) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 250);
  if (value.includes("die")) process.kill(process.pid, "SIGKILL");
  log("end");
  if (value.includes("fail")) throw new Error("bad job");
}

const batch = Number(concurrency.split("=")[1]);
if (batch) for await (const job of new Client(gateway).consume(queues[0], { batch, maxPerKey: batch })) await handle(job);
const working = new Client(gateway).work(queues, handle, { concurrency: Number(concurrency) });
process.on("SIGTERM", exitIfLastListener);
await working;
