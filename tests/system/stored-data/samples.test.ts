/** @module-tag slow */
import { readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { describe, expect, onTestFinished, test } from "vitest";
import type { Pod } from "#api/core/pod.ts";
import type { GameServerRecord } from "#api/endings/record.ts";
import { parseJson } from "#api/meta/json.ts";
import type { KubeObject } from "#api/meta/object.ts";
import { IMAGE_MAP_NAME, readImageMap } from "#api/stadion/image-map.ts";
import { httpTransport } from "#kube/transport/transport-http.ts";
import { restore } from "#local/backup/backup.ts";
import { apiSocket } from "#local/connection.ts";
import { open } from "#local/testing/embedded-api-fixture.ts";
import { openStateFolder } from "#local-kube/node/state/state-folder.ts";
import { Cluster } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { SAMPLED_RELEASES, unpackSample } from "./samples.ts";

type Lists = Record<string, { readonly items: readonly KubeObject[] }>;

const PODS = "/api/v1/pods";
const AGONES = "/apis/agones.dev/v1";

function unpack(version: string) {
  const cluster = new Cluster();
  unpackSample(version, cluster.home);
  renameSync(join(cluster.home, "data"), cluster.dataDir);
  const lists = parseJson(readFileSync(join(cluster.home, "objects.json"), "utf8")) as unknown as Lists;
  return { cluster, lists, itemsAt: (path: string) => lists[path]?.items ?? [] };
}

/** The placeholder is not a valid token. */
const replaceToken = (dataDir: string): void => writeFileSync(join(dataDir, "token"), "a-token\n");

async function expectServed(dataDir: string, lists: Lists): Promise<void> {
  replaceToken(dataDir);
  onTestFinished((await open(dataDir)).close);
  const transport = httpTransport({ socketPath: apiSocket(dataDir) });
  onTestFinished(() => transport.close());
  for (const [path, { items }] of Object.entries(lists))
    expect(await transport.exchange({ method: "GET", path }), path).toHaveProperty("items", items);
}

const uidsOf = (objects: readonly KubeObject[]) => objects.map(({ metadata }) => metadata.uid).sort();

describe.for(SAMPLED_RELEASES)("what %s has stored", (version) => {
  const isSince = (first: string): boolean => version.localeCompare(first, "en", { numeric: true }) >= 0;

  test("the objects, the journal and the image map are read unchanged", async () => {
    const { cluster, lists, itemsAt } = unpack(version);
    await expectServed(cluster.dataDir, lists);
    const state = await openStateFolder(join(cluster.dataDir, "node"), () => expect.unreachable("corrupt journal"));
    onTestFinished(() => state.close());
    const running = (itemsAt(PODS) as readonly Pod[]).filter(({ status }) => status?.phase === "Running");
    expect(running.length).toBeGreaterThan(2);
    for (const { metadata } of running)
      expect(await state.load(metadata.uid ?? "")).toMatchObject({ name: metadata.name });
    const images = itemsAt("/api/v1/configmaps").find(({ metadata }) => metadata.name === IMAGE_MAP_NAME);
    const { data } = images as unknown as { data: { "images.json": string } };
    expect(readImageMap(images)).toEqual(JSON.parse(data["images.json"]));
  });

  test("the backup restores the keys, and everything but the running servers", async () => {
    const { cluster, lists } = unpack(version);
    const [archive, restored] = [join(cluster.home, "backup.tar.gz"), join(cluster.home, "r")];
    writeFileSync(archive, gzipSync(readFileSync(join(cluster.home, "backup.tar"))));
    expect(await restore(archive, restored)).toEqual({ hasCopiedBuilds: isSince("0.7.0"), warnings: [] });
    for (const name of ["token", "tls.crt", "tls.key"])
      expect(readFileSync(join(restored, name), "utf8")).toBe(`not a real ${name}\n`);
    const { [PODS]: _pods, [`${AGONES}/gameservers`]: _servers, ...lasting } = lists;
    await expectServed(restored, lasting);
  });

  test("a cluster starts on the folder, with the same revisions, logs and builds", { tags: "full" }, async () => {
    const { cluster, itemsAt } = unpack(version);
    replaceToken(cluster.dataDir);
    onTestFinished(async () => expect(await cluster.end()).toEqual([]));
    await cluster.start("--node-cpu=8");

    const sets = await cluster.get<Lists[string]>(`${AGONES}/gameserversets`);
    for (const fleet of ["arena", "wrapped", ...(isSince("0.4.0") ? ["launched"] : [])])
      await cluster.stadion(`allocate ${fleet} --wait 50s`);
    const later = await cluster.get<Lists[string]>(`${AGONES}/gameserversets`);
    expect(uidsOf(itemsAt(`${AGONES}/gameserversets`))).toEqual(
      expect.arrayContaining(uidsOf([...sets.items, ...later.items])),
    );

    if (isSince("0.2.0")) {
      const records = itemsAt("/apis/stadion.dev/v1/gameserverrecords") as unknown as GameServerRecord[];
      const gameServerName = records.map(({ spec }) => spec.gameServerName).find((name) => name.startsWith("wrapped"));
      expect(await cluster.stadion(`why ${gameServerName}`)).toMatch(/code 3\b/);
      expect(await cluster.stadion(`logs ${gameServerName}`)).toContain("the game has crashed");
      expect(await cluster.stadion("rollout undo arena --to-revision 1")).toContain("arena");
      expect((await cluster.fleet("arena")).spec.template.metadata?.annotations?.note).toBe("<first> & more");
    }
    if (isSince("0.5.0")) expect(await cluster.stadion("logs --match-id crashed")).toContain("the game has crashed");
    if (isSince("0.12.0")) {
      const [folder = ""] = /\S*node\/failed\/[\w-]+/.exec(await cluster.stadion("why --match-id dumped")) ?? [];
      expect(readFileSync(join(folder, "core.txt"), "utf8")).toBe("memory\n");
    }
    if (isSince("0.7.0")) {
      const runs = (map: string) =>
        eventually(async () => {
          const [server] = await cluster.servers("copied", 1);
          expect(uidsOf(itemsAt(`${AGONES}/gameservers`))).not.toContain(server?.metadata.uid);
          expect(await cluster.stadion(`logs ${server?.metadata.name}`)).toContain(`listening with ${map}`);
        });
      await runs("second");
      // The build links to saves that this machine does not have.
      await cluster.stadion("rollout undo copied --to-revision 1 --force");
      await runs("first");
    }
  });
});
