/** A real cluster of one node for the tests of your program, on Node and Deno. */

import { Client } from "./client.ts";
import type { Value } from "./json.ts";
import { now, sleep } from "./time.ts";

const HOST = "127.0.0.1";
const START_MAX = 60;
const POLL_INTERVAL = 0.005;
/** Another process may take a free port before the program listens on it. */
const STARTS_MAX = 3;
const LOG_SHOWN_MAX = 2000;

export interface TestCluster {
  /** The gateway's address. */
  readonly url: string;
  /** Has the admin role. */
  readonly token: string;
  /** Uses that token, and is closed with the cluster. */
  readonly client: Client;
  /** Ends the processes and deletes their data. */
  close(): Promise<void>;
}

// The names are computed, so that the package compiles without Node's types.
const [childProcess, fs, net, os, path, process]: Value[] = await Promise.all(
  ["child_process", "fs", "net", "os", "path", "process"].map((name) => import(`node:${name}`)),
);

class Exited extends Error {}

async function freePorts(): Promise<number[]> {
  const servers = [net.createServer(), net.createServer()];
  for (const server of servers) await new Promise((resolve, reject) => server.on("error", reject).listen(0, HOST, resolve));
  const ports = servers.map((server) => server.address().port);
  for (const server of servers) await new Promise((resolve) => server.close(resolve));
  return ports;
}

async function accepts(port: number): Promise<boolean> {
  const socket = net.connect(port, HOST);
  const isAccepted = await new Promise<boolean>((end) => socket.on("connect", () => end(true)).on("error", () => end(false)));
  socket.destroy();
  return isAccepted;
}

/** Reads keys, which needs the ring, and with a token that only this cluster's gateway accepts. */
async function serves(url: string, token: string): Promise<boolean> {
  try {
    const headers = { Authorization: `Bearer ${token}` };
    const response = await fetch(`${url}/kv?limit=1`, { headers, signal: AbortSignal.timeout(5000) });
    await response.text();
    return response.ok;
  } catch {
    return false;
  }
}

/** The processes and the folder of one cluster. */
class Processes {
  readonly #program: string;
  readonly #token: string;
  readonly #folder: string = fs.mkdtempSync(path.join(os.tmpdir(), "stormo-test-"));
  readonly #children: { child: Value; ended: Promise<unknown> }[] = [];

  constructor(program: string, token: string) {
    this.#program = program;
    this.#token = token;
  }

  async run(args: string[], isReady: () => Promise<boolean>): Promise<void> {
    const { PATH, LD_LIBRARY_PATH, TZDIR } = process.env;
    // No variable or file of the developer's may connect these processes to a real cluster.
    const own = { HOME: this.#folder, ADMIN_TOKEN: this.#token, STORMO_LIFELINE: "stdin", STORMO_THROWAWAY: "1" };
    const log = path.join(this.#folder, `${args[0]}.log`);
    const output = fs.openSync(log, "w");
    const options = { cwd: this.#folder, env: { PATH, LD_LIBRARY_PATH, TZDIR, ...own }, stdio: ["pipe", output, output] };
    const child = childProcess.spawn(this.#program, args, options);
    fs.closeSync(output);
    let end: unknown;
    const ended = new Promise((resolve) => child.on("error", resolve).on("exit", resolve)).then((how) => end = how ?? "a signal");
    this.#children.push({ child, ended });
    // A cluster that a test forgets must not keep the process alive. It ends with that process.
    if (child.pid) {
      child.unref();
      child.stdin.unref?.();
    }
    const tail = () => fs.readFileSync(log, "utf8").slice(-LOG_SHOWN_MAX);
    for (const deadline = now() + START_MAX; !await isReady(); await sleep(POLL_INTERVAL)) {
      if (end instanceof Error) {
        throw new Error(`cannot start ${this.#program}: put stormo into PATH, or name it in STORMO_BINARY`, { cause: end });
      }
      if (end !== undefined) throw new Exited(`stormo ${args[0]} ended with ${end}:\n${tail()}`);
      if (now() > deadline) throw new Error(`stormo ${args[0]} was not ready within ${START_MAX} s:\n${tail()}`);
    }
  }

  async close(): Promise<void> {
    for (const { child, ended } of this.#children.splice(0).reverse()) {
      // A program that could not be started has no process.
      if (child.pid) {
        child.ref();
        child.kill("SIGKILL");
      }
      await ended;
    }
    fs.rmSync(this.#folder, { recursive: true, force: true });
  }
}

async function start(processes: Processes, token: string): Promise<string> {
  const [node, gateway] = await freePorts();
  const url = `http://${HOST}:${gateway}`;
  // Its own name keeps the gateway away from another test's node.
  const common = ["--cluster", `test-${crypto.randomUUID().slice(0, 8)}`, "--seeds", `${HOST}:${node}`];
  const own = ["--listen", `${HOST}:${node}`, "--name", "test", "--data", "data", "--bootstrap-expect", "1"];
  await processes.run(["node", ...common, ...own], () => accepts(node));
  await processes.run(["gateway", ...common, "--listen", `${HOST}:${gateway}`], () => serves(url, token));
  return url;
}

/** Starts an empty cluster on free ports of this host. The default `program` is the variable STORMO_BINARY, or `stormo` in PATH. */
export async function startCluster({ program }: { program?: string } = {}): Promise<TestCluster> {
  const name: string = program || process.env.STORMO_BINARY || "stormo";
  const token = crypto.randomUUID();
  for (let starts = 1;; starts += 1) {
    const processes = new Processes(name.includes("/") ? path.resolve(name) : name, token);
    try {
      const url = await start(processes, token);
      const client = new Client(url, { token });
      return { url, token, client, close: () => client.close().finally(() => processes.close()) };
    } catch (error) {
      await processes.close();
      if (!(error instanceof Exited) || starts === STARTS_MAX) throw error;
    }
  }
}
