/** `npm run check -- sdks [ID…]`: runs the formatter, linter and type checker of each SDK and allocator client. */
import { availableParallelism } from "node:os";
import { ALL_CLIENTS } from "#tests/clients/packages.ts";
import { NAKAMA_CHECKS, NAKAMA_ID } from "./nakama.ts";
import { loadSdk, SDK_IDS, type Sdk, selectIds } from "./sdk.ts";
import { Workspace } from "./workspace.ts";

const clients: Record<string, Pick<Sdk, "checks">> = { ...ALL_CLIENTS, [NAKAMA_ID]: { checks: NAKAMA_CHECKS } };
const queue = selectIds(process.argv.slice(2), [...SDK_IDS, ...Object.keys(clients)]).values();
const failures: string[] = [];
let passed = 0;

async function work(): Promise<void> {
  for (const id of queue) {
    const { checks } = clients[id] ?? (await loadSdk(id)).sdk;
    const workspace = new Workspace(id);
    for (const [name, check] of Object.entries(checks ?? {})) {
      try {
        await check(workspace);
        passed++;
        console.log(`ok      ${id}: ${name}`);
      } catch (error) {
        failures.push(`${id}: ${name}\n${(error as Error).message}`);
        console.log(`FAILED  ${id}: ${name}`);
      }
    }
  }
}

await Promise.all(Array.from({ length: availableParallelism() }, work));
if (failures.length > 0) console.log(`Failures:\n${failures.join("\n\n")}`);
console.log(`${passed} passed, ${failures.length} failed`);
process.exitCode = failures.length > 0 ? 1 : 0;
