import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished, test } from "vitest";
import { followLocalSteps } from "#tests/process-harness/tutorial.ts";

test("with the real npx, the tutorial's local steps print what the page shows", async () => {
  const folder = mkdtempSync(join(tmpdir(), "stadion-"));
  onTestFinished(() => rmSync(folder, { recursive: true, maxRetries: 10 }));
  await followLocalSteps({ folder, env: { STADION_DATA_DIR: join(folder, "d") }, usesNpx: true });
});
