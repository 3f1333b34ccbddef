/** The Go modules of the fleet manager for Nakama, and their checks. */
import { copyFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT, type Workspace } from "./workspace.ts";

export const NAKAMA_ID = "client-nakama";
export const NAKAMA_EXAMPLE: string = join(ROOT, "examples/nakama");
export const NAKAMA_DRIVER: string = join(ROOT, "tests/conformance/drivers/nakama");
const LIBRARY = join(ROOT, "clients/nakama");

/** The library requires the oldest nakama-common that it supports, and the others that of Nakama 3.40. */
const MODULES = [LIBRARY, NAKAMA_EXAMPLE, NAKAMA_DRIVER];
const COMMON = "github.com/heroiclabs/nakama-common";
const NEWEST_COMMON = "v1.50.0";

async function testWithNewestCommon(w: Workspace): Promise<void> {
  for (const extension of ["mod", "sum"]) copyFileSync(join(LIBRARY, `go.${extension}`), w.path(`newest.${extension}`));
  const modfile = `-modfile=${w.path("newest.mod")}`;
  await w.run(["go", "get", modfile, `${COMMON}@${NEWEST_COMMON}`], { cwd: LIBRARY });
  await w.run(["go", "test", "-race", modfile, "-run=Register", "."], { cwd: LIBRARY });
}

export const NAKAMA_CHECKS: Readonly<Record<string, (workspace: Workspace) => Promise<unknown>>> = {
  async "go vet"(w) {
    // With the flag of the tests, the dependencies are compiled only once.
    for (const cwd of MODULES) await w.run(["go", "vet", "-race", "."], { cwd });
  },
  async "go test"(w) {
    for (const cwd of [LIBRARY, NAKAMA_EXAMPLE]) await w.run(["go", "test", "-race", "."], { cwd });
  },
  [`nakama-common ${NEWEST_COMMON}`]: testWithNewestCommon,
  async gofmt(w) {
    const files = await w.run(["gofmt", "-s", "-l", ...MODULES]);
    if (files) throw new Error(`Not formatted:\n${files}`);
  },
};
