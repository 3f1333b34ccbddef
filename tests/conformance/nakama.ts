/** The Go modules of the fleet manager for Nakama, and their checks. */
import { copyFileSync, existsSync } from "node:fs";
import { join } from "node:path";
import { ROOT, type Workspace } from "./workspace.ts";

export const NAKAMA_ID = "client-nakama";
export const NAKAMA_EXAMPLE: string = join(ROOT, "examples/nakama");
export const NAKAMA_DRIVER: string = join(ROOT, "tests/conformance/drivers/nakama");
const LIBRARY = join(ROOT, "clients/nakama");

/** The library requires the oldest nakama-common that it supports, and the others that of Nakama 3.40. */
const MODULES = [LIBRARY, NAKAMA_EXAMPLE, NAKAMA_DRIVER];
const COMMON = "github.com/heroiclabs/nakama-common";
const NEWEST_COMMON = "v1.49.0";

/** The newest nakama-common asks for a later Go than the pinned one. So this uses its source with the `go.mod` of the oldest. */
async function testWithNewestCommon(w: Workspace): Promise<void> {
  const source = join((await w.run(["go", "env", "GOMODCACHE"])).trim(), `${COMMON}@${NEWEST_COMMON}`);
  // Go unpacks the module before it refuses its version.
  await w
    .run(["go", "mod", "download", `${COMMON}@${NEWEST_COMMON}`], { env: { GOTOOLCHAIN: "local" } })
    .catch((error) => {
      if (!existsSync(source)) throw error;
    });
  for (const name of ["api", "rtapi", "runtime"]) w.copy(join(source, name), join("common", name));
  const oldest = await w.run(["go", "list", "-m", "-f", "{{.GoMod}}", COMMON], { cwd: LIBRARY });
  await w.run(["install", "--mode=644", oldest.trim(), w.path("common", "go.mod")]);
  for (const extension of ["mod", "sum"]) copyFileSync(join(LIBRARY, `go.${extension}`), w.path(`newest.${extension}`));
  await w.run(["go", "mod", "edit", `-replace=${COMMON}=${w.path("common")}`, w.path("newest.mod")]);
  await w.run(["go", "test", "-race", `-modfile=${w.path("newest.mod")}`, "-run=Register", "."], { cwd: LIBRARY });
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
