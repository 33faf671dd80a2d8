// Makes the concurrent calls of callers.py: a line of input is a list of calls, and a line of output is one call's outcome.

import process from "node:process";
import { createInterface } from "node:readline";
import * as stormo from "stormo";

const client = new stormo.Client(...JSON.parse(process.argv[2]));
const report = (id, outcome) => console.log(JSON.stringify([id, outcome]));

for await (const line of createInterface({ input: process.stdin })) {
  for (const [id, method, args, options] of JSON.parse(line)) {
    if (method === "lock") args.push((lock) => lock.token);
    const given = Object.keys(options).length > 0 ? [...args, options] : args;
    Promise.resolve().then(() => client[method](...given)).then(
      (result) => report(id, { gives: result?.data ? result.value : result }),
      (error) => {
        const { name, message, problem, idempotencyKey: key } = error;
        report(id, { raises: name, message, problem, key, is_unknown: error instanceof stormo.OutcomeUnknown });
      },
    );
  }
}
await client.close();
