// Compiles src into dist, with declarations. Deno includes the TypeScript compiler, so the build downloads nothing.

import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import process from "node:process";

const source = new URL("src/", import.meta.url);
const output = new URL("dist/", import.meta.url);

rmSync(output, { recursive: true, force: true });
const files = readdirSync(source).filter((name) => name.endsWith(".ts"));
const command = ["transpile", "--quiet", "--declaration", "--outdir", "../dist", ...files];
if (spawnSync("deno", command, { cwd: source, stdio: "inherit" }).status !== 0) {
  console.error("`deno transpile` failed. The build needs Deno 2.9 or newer in PATH, as from `pip install deno`.");
  process.exit(1);
}

// Deno leaves `.ts` in imports, and writes each source's absolute path into its declarations.
for (const name of readdirSync(output)) {
  const file = new URL(name, output);
  const text = readFileSync(file, "utf8").replace(/^\/\/\/ <amd-module .*\n/, "");
  writeFileSync(file, text.replace(/("\.\/[\w-]+)\.ts"/g, '$1.js"'));
}
