/**
 * The manual's complete manifests, on one local cluster.
 * @module-tag slow
 */
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { parse } from "yaml";
import { ROOT, useCluster } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { blocksOf } from "#tests/process-harness/tutorial.ts";
import { contractKinds } from "../../../tools/kinds/kinds.ts";

const cluster = useCluster("--no-quick-start");

/** A block without `apiVersion` shows only a part of a manifest. */
const manifestsOf = (page: string): string[] =>
  blocksOf(readFileSync(join(ROOT, page), "utf8"), "yaml").filter((block) => block.startsWith("apiVersion:"));

test("each kind's page has a manifest that works as it is", async () => {
  const kinds = contractKinds().map(({ kind }) => kind);
  const manifests = kinds.flatMap((kind) => manifestsOf(`docs/reference/kinds/${kind.toLowerCase()}.md`));
  expect(manifests.map((each) => parse(each).kind)).toEqual(kinds);

  const request = manifests[kinds.indexOf("GameServerAllocation")];
  const stored = manifests.filter((each) => each !== request);
  const applied = await cluster.tryStadion("apply -f -", { input: stored.join("---\n") });
  expect(applied).toMatchObject({ code: 0, err: "" });

  const { status } = JSON.parse(await cluster.stadion("allocate -f - -o json", { input: request }));
  expect(status).toMatchObject({ state: "Allocated", metadata: { annotations: { match: "match-17", map: "dunes" } } });
  await eventually(async () => {
    const group = "/apis/agones.dev/v1/namespaces/default";
    expect(await cluster.get(`${group}/gameservers/practice`)).toMatchObject({ status: { state: "Ready" } });
    expect(await cluster.get(`${group}/gameserversets/warmup`)).toMatchObject({ status: { readyReplicas: 2 } });
    expect(await cluster.get(`${group}/fleets/arena`)).not.toMatchObject({ spec: { replicas: 3 } });
  });
});

test("the complete manifests of the other pages are accepted", async () => {
  const pages = globSync("docs/**/*.md", { cwd: ROOT, exclude: ["docs/reference/kinds/*"] });
  const manifests = pages.flatMap(manifestsOf);
  expect(manifests).not.toEqual([]);
  await cluster.stadion("apply -f -", { input: "{apiVersion: v1, kind: Namespace, metadata: {name: agones-system}}" });
  const { code, err } = await cluster.tryStadion("apply --dry-run -f -", { input: manifests.join("---\n") });
  expect(code, err).toBe(0);
});
