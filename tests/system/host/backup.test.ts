/**
 * Every file that a real cluster keeps is either restored, or listed here with the reason why nobody misses it.
 *
 * @module-tag slow
 */
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import type { KubeObject } from "#api/meta/object.ts";
import { Cluster } from "#tests/process-harness/cluster.ts";

const LEFT_OUT: Record<string, RegExp> = {
  "every start writes it": /^(kubeconfig|endpoints\.json)$/,
  "it describes processes": /^(logs\/|node\/(?!name$))/,
  "the operator is told to save it separately": /^build-snapshots\//,
  "a cluster claims the snapshots that it uses": /^snapshot-claims\//,
  "the objects are compared through the API": /^store\/objects\.(db|db-wal|marker)$/,
};

const OBJECTS = [
  "/apis/agones.dev/v1/fleets",
  "/apis/stadion.dev/v1/allocatortokens",
  "/api/v1/namespaces/kube-system/configmaps",
];

const [cluster, restored] = [new Cluster(), new Cluster()];
afterAll(() => Promise.all([cluster.end(), restored.end()]));

function filesOf({ dataDir }: Cluster) {
  const names = readdirSync(dataDir, { recursive: true, encoding: "utf8" })
    .filter((name) => !Object.values(LEFT_OUT).some((pattern) => pattern.test(name)))
    .filter((name) => statSync(join(dataDir, name)).isFile());
  return Object.fromEntries(names.map((name) => [name, readFileSync(join(dataDir, name), "utf8")]));
}

type Stored = KubeObject & { readonly spec?: unknown; readonly data?: unknown };

async function objectsOf(each: Cluster) {
  const lists = await Promise.all(OBJECTS.map((path) => each.get<{ items: Stored[] }>(path)));
  return lists.map(({ items }) => items.map(({ metadata: { name, uid }, spec, data }) => ({ name, uid, spec, data })));
}

test("a backup has everything that a cluster with mTLS, tokens and a copied build has stored", async () => {
  const flags = ["--allocator-mtls", "--allocator-tokens"];
  await cluster.start(...flags);
  const build = join(cluster.home, "build");
  mkdirSync(build);
  writeFileSync(join(build, "game"), "#!/bin/sh\necho up; exec sleep 600\n", { mode: 0o755 });
  await cluster.stadion("run --name copied --copy . --ready-on-log up -- ./game", { cwd: build });
  await cluster.stadion("images add other -- sleep 600");
  await cluster.stadion("token create lobby -n default --allow read");
  await cluster.stadion("allocate copied");
  const archive = join(cluster.home, "backup.tar.gz");
  await cluster.stadion(["backup", archive]);
  const [files, objects] = [filesOf(cluster), await objectsOf(cluster)];
  expect(objects.map(({ length }) => length)).not.toContain(0);
  await cluster.end();

  expect(await restored.tryStadion(["restore", archive])).toMatchObject({
    code: 0,
    err: expect.stringContaining("build-snapshots"),
  });
  expect(filesOf(restored)).toEqual(files);
  await restored.start(...flags);
  expect(await objectsOf(restored)).toEqual(objects);
  expect(filesOf(restored)).toEqual(files);
});
