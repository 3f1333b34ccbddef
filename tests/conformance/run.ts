/** `npm run test:conformance [-- ID…] [VITEST OPTION…]`: tests Stadion's SDKs and other clients against the SDK server. */
import { ALL_CLIENTS } from "#tests/clients/packages.ts";
import { runTests } from "../../tools/tests/vitest.ts";
import { CLIENTS } from "./clients.ts";
import { NAKAMA_ID } from "./nakama.ts";
import { loadSdk, SDK_IDS, selectIds } from "./sdk.ts";

/** These take long to build, or repeat the tests of another SDK or of `npm test`. */
const NOT_IN_SMOKE_RUN = ["mono", "unity", "unreal", "agones-rust", "migrated-rust", "client-node"];

const args = process.argv.slice(2);
const firstOption = args.findIndex((argument) => argument.startsWith("-"));
const options = firstOption < 0 ? [] : args.splice(firstOption);
const selected = new Set(
  selectIds(args, [...SDK_IDS, ...Object.keys(CLIENTS), "allocator", ...Object.keys(ALL_CLIENTS), NAKAMA_ID]),
);
if (args.length === 0) for (const id of SDK_IDS) if ((await loadSdk(id)).sdk.isOptional) selected.delete(id);
if (args.length === 0 && process.env.STADION_SMOKE) for (const id of NOT_IN_SMOKE_RUN) selected.delete(id);
process.env.STADION_CONFORMANCE = [...selected].join(",");

// A selection can leave one of the test files empty.
process.exitCode = runTests(["--config=tests/conformance/vitest.config.ts", "--passWithNoTests", ...options]) ? 0 : 1;
