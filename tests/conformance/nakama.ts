/** The Go modules of the fleet manager for Nakama, and their linters. */
import { join } from "node:path";
import { ROOT, type Workspace } from "./workspace.ts";

export const NAKAMA_ID = "client-nakama";
export const NAKAMA_EXAMPLE: string = join(ROOT, "examples/nakama");
export const NAKAMA_DRIVER: string = join(ROOT, "tests/conformance/drivers/nakama");

/** The library requires the oldest nakama-common that it supports, and the others that of the current Nakama. */
const MODULES = [join(ROOT, "clients/nakama"), NAKAMA_EXAMPLE, NAKAMA_DRIVER];

export const NAKAMA_CHECKS: Readonly<Record<string, (workspace: Workspace) => Promise<unknown>>> = {
  async "go vet"(w) {
    // With the flag of the tests, the dependencies are compiled only once.
    for (const cwd of MODULES) await w.run(["go", "vet", "-race", "."], { cwd });
  },
  "go test": (w) => w.run(["go", "test", "-race", "."], { cwd: NAKAMA_EXAMPLE }),
  async gofmt(w) {
    const files = await w.run(["gofmt", "-s", "-l", ...MODULES]);
    if (files) throw new Error(`Not formatted:\n${files}`);
  },
};
