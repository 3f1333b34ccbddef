/** `npm run check`: runs every static check, or the named ones, and fails if any does. */
import { spawnSync } from "node:child_process";
import { join } from "node:path";

const root = join(import.meta.dirname, "..");
const bin = (name: string) => join(root, "node_modules", ".bin", name);

const args = process.argv.slice(2);
const fix = args.includes("--fix");
const names = args.filter((argument) => argument !== "--fix");

type Step = readonly [title: string, command: string, args: readonly string[]];

const CHECKS: Readonly<Record<string, readonly Step[]>> = {
  types: [
    ["types", bin("tsc"), []],
    ["dashboard types", bin("tsc"), ["-p", "src/dashboard/ui"]],
  ],
  lint: [["lint and format", bin("biome"), ["check", "--error-on-warnings", ...(fix ? ["--write"] : []), "."]]],
  "dead-code": [
    ["dead code", bin("knip"), []],
    ["code that only tests use", bin("knip"), ["--production", "--include", "files,exports"]],
  ],
  structure: [["structure", process.execPath, [join(root, "tools/structure/run.ts")]]],
};

function selectSteps(): readonly Step[] {
  // The SDKs and the runner need other languages' toolchains, so they are checked only on request.
  if (names[0] === "sdks" && !fix)
    return [["SDKs", process.execPath, [join(root, "tests/conformance/check.ts"), ...names.slice(1)]]];
  if (names.join() === "runner" && !fix) return [["runner", process.execPath, [join(root, "tools/check-runner.ts")]]];
  const unknown = names.find((name) => !Object.hasOwn(CHECKS, name));
  if (unknown === undefined)
    return (names.length > 0 ? names : Object.keys(CHECKS)).flatMap((name) => CHECKS[name] ?? []);
  console.error(`Unexpected argument "${unknown}".
Usage: npm run check -- [--fix] [${Object.keys(CHECKS).join("|")}]...
       npm run check -- sdks [ID]...
       npm run check -- runner`);
  process.exit(2);
}

let failed = false;
for (const [title, command, args] of selectSteps()) {
  const { status } = spawnSync(command, args, { stdio: "inherit", cwd: root });
  console.log(`${status === 0 ? "ok    " : "FAILED"}  ${title}`);
  failed ||= status !== 0;
}
process.exitCode = failed ? 1 : 0;
