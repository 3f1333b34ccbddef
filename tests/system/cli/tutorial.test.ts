import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { Cluster, ownPorts, ROOT } from "#tests/process-harness/cluster.ts";
import { followLocalSteps, readTutorial } from "#tests/process-harness/tutorial.ts";

const { listings } = readTutorial();

test("the tutorial's listings are the code that its steps run", () => {
  const files = globSync(join(ROOT, "examples/tutorial/*")).map((file) => readFileSync(file, "utf8"));
  expect(listings).not.toEqual([]);
  expect(listings.filter((listing) => !files.some((file) => file.includes(listing)))).toEqual([]);
});

test("the tutorial's local steps print what the page shows", { tags: "slow" }, async () => {
  const cluster = new Cluster();
  onTestFinished(async () => expect(await cluster.end()).toEqual([]));
  await followLocalSteps({ folder: cluster.home, env: { STADION_DATA_DIR: cluster.dataDir } }, ownPorts());
});
