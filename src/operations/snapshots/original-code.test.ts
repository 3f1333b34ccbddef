/** @module-tag extra */
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { listTree } from "#runtime/file-tree.ts";
import { onPath } from "#tests/process-harness/on-path.ts";
import { originalCodeWarnings } from "./original-code.ts";

/** `@` in a file stands for the build's folder. */
function build(files: Record<string, string>) {
  const root = realpathSync(mkdtempSync(join(tmpdir(), "stadion build-")));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text.replaceAll("@", root), { mode: /^#!|^.ELF/.test(text) ? 0o755 : 0o644 });
  }
  const warnings = async (...command: string[]) =>
    originalCodeWarnings(root, { root, entries: await listTree(root) }, command);
  return { root, warnings };
}

const VIRTUALENV = {
  ".venv/pyvenv.cfg": "command = /usr/bin/python3 -m venv @/.venv",
  ".venv/bin/activate": 'VIRTUAL_ENV="@/.venv"\nexport VIRTUAL_ENV',
  ".venv/bin/serve": "#!@/.venv/bin/python\nimport serve",
  ".venv/bin/long": `#!/bin/sh\n'''exec' "@/.venv/bin/python" "$0"\n' '''`,
  ".venv/lib/python3.13/site-packages/own.pth": "../../../../src",
  "CMakeCache.txt": "CMAKE_CACHEFILE_DIR:INTERNAL=@",
  damaged: "\x7fELF\x02\x01",
};
const ACTIVATED = /^.venv\/bin\/activate loads .* start the game with .venv\/bin\/python$/;

test.for([
  [". .venv/bin/activate; exec python server.py", ACTIVATED],
  ['python -V; source "$(dirname "$0")/.venv/bin/activate"', ACTIVATED],
  ["cd .venv/bin && . ./activate", ACTIVATED],
  ["exec .venv/bin/serve", /Start it as .venv\/bin\/python .venv\/bin\/serve$/],
  ["PATH=.venv/bin:$PATH long", /^.venv\/bin\/long loads/],
  ["LD_LIBRARY_PATH='@/lib' ./game", /^start may load .* relative paths for code/],
  ["./game --saves @/saves", /never for saves/],
  ["# . .venv/bin/activate in @\nexec .venv/bin/python server.py", undefined],
  ["exec .venv/bin/python .venv/bin/serve", undefined],
  ["exec $PYTHON -m serve", undefined],
  ['./start --saves "@-saves" CMakeCache.txt', undefined],
] as const)("a start script with: %s", { tags: "main" }, async ([script, warning]) => {
  const { warnings } = build({ ...VIRTUALENV, start: `#!/bin/sh\n${script}\n` });
  expect(await warnings("./start")).toEqual(warning ? [expect.stringMatching(warning)] : []);
});

test("a virtualenv is found in the command too", async () => {
  const { warnings } = build(VIRTUALENV);
  expect(await warnings("sh", "-c", ". .venv/bin/activate; python server.py")).toEqual([
    expect.stringMatching(ACTIVATED),
  ]);
  expect(await warnings("./.venv/bin/serve")).toHaveLength(1);
  expect(await warnings("./.venv/bin/python", ".venv/bin/serve")).toEqual([]);
});

test.for([
  ["game.pth", "@/src\n"],
  ["__editable___game_finder.py", "MAPPING = {'game': '@/src/game'}\n"],
] as const)("an editable package with %s", async ([name, text]) => {
  const { warnings } = build({ [`.venv/lib/python3.13/site-packages/${name}`]: text });
  expect(await warnings(".venv/bin/python")).toEqual([expect.stringContaining("without -e")]);
});

test.runIf(process.platform === "linux" && onPath("cc"))("a program's library path", async () => {
  const { root, warnings } = build({ "main.c": "int main(void) { return 0; }" });
  const compile = (...flags: string[]) => execFileSync("cc", flags, { cwd: root });
  compile("-c", "-fPIC", "main.c");
  compile("-shared", "main.o", "-o", "librules.so");
  for (const [flags, count] of [
    [`-rpath,/opt/lib:${root}`, 1],
    [`--disable-new-dtags,-rpath,${root}/lib:$ORIGIN/lib`, 1],
    [`--no-as-needed,${root}/librules.so`, 1],
    [`-rpath,$ORIGIN:${root}`, 0],
    [`-rpath,${root}-other`, 0],
  ] as const) {
    compile("main.o", "-o", "game", `-Wl,${flags}`);
    expect(await warnings("./game"), flags).toEqual(Array(count).fill(expect.stringMatching(/^game loads .*\$ORIGIN/)));
  }
});

test("scripts are followed through other scripts, but not through data or other languages", async () => {
  const { warnings } = build({
    start: "#!/bin/sh\n. ./game.env\n./start; ./bin/serve.js notes.txt binary\n",
    "game.env": "./run.x86_64",
    "run.x86_64": "#!/bin/bash\n  # cd @\nsh scripts/last.sh $#",
    "scripts/last.sh": "cd @",
    "my-scripts/last.sh": "cd @",
    "bin/serve.js": '#!/usr/bin/env node\nconsole.log("@")',
    "notes.txt": "Built in @",
    binary: "\0 @",
  });
  expect(await warnings("./start")).toEqual([expect.stringMatching(/^scripts\/last.sh may load code/)]);
});

test("files with the same remedy share one warning", async () => {
  const { warnings } = build({ "a.sh": "cd @", "b.sh": "cd @", "c.sh": "cd @", "site-packages/game.pth": "@" });
  expect(await warnings("sh", "-c", "./a.sh && ./b.sh | ./c.sh")).toEqual([
    expect.stringMatching(/^a.sh \(and 2 more\) may load code/),
    expect.stringMatching(/^site-packages\/game.pth loads code/),
  ]);
});
