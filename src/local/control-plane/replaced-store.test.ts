/** An informer that outlives a data folder, as that of a dashboard does. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { CONFIG_MAPS } from "#api/core/resources.ts";
import { createClient } from "#kube/api-client.ts";
import type { Client } from "#kube/client.ts";
import { createInformer } from "#kube/runtime/shared-informer.ts";
import { inProcessTransport } from "#kube/transport/transport-in-process.ts";
import { createApiServer } from "#local-kube/apiserver/server.ts";
import { openObjectStore } from "#local-kube/store/object-store.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { openStore } from "./embedded-api.ts";

async function cluster(startedAt: number, names: string[]): Promise<Client> {
  const dataDir = mkdtempSync(join(tmpdir(), "stadion-replaced-"));
  const store = await openStore(dataDir, { clock: new FakeClock(startedAt), log });
  const objects = await openObjectStore(store, { volatile: () => false, clock, log });
  const server = createApiServer({ objects, admission: [], groups: [], version: "0.0.0", clock, log });
  const stop = new AbortController();
  const running = server.run(stop.signal);
  onTestFinished(async () => {
    stop.abort();
    await running;
    await objects.close();
    rmSync(dataDir, { recursive: true });
  });
  await server.ready();
  const client = createClient(inProcessTransport(server.handler, { username: "test", groups: [] }));
  for (const name of names)
    await client.create(CONFIG_MAPS, { apiVersion: "v1", kind: "ConfigMap", metadata: { name, namespace: "default" } });
  return client;
}

const NOW = Date.parse("2030-01-01T00:00:00Z");

test.each([
  ["has made more writes", NOW + 1000],
  ["started after the clock was set back", NOW - 1000],
])("an informer lists again in a new cluster that %s", { tags: "slow" }, async (_, startedAt) => {
  let current = await cluster(NOW, ["old"]);
  const reader: Pick<Client, "list" | "watch"> = {
    list: (...request) => current.list(...request),
    watch: (...request) => current.watch(...request),
  };
  const informer = createInformer(reader, CONFIG_MAPS, { namespace: "default", clock, log });
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  void informer.run(stop.signal);
  await informer.ready();
  current = await cluster(startedAt, ["a", "b", "c"]);
  informer.reconnect();
  const names = () => informer.lister.list().map(({ metadata }) => metadata.name);
  await vi.waitFor(() => expect(names().sort()).toEqual(["a", "b", "c"]), 10_000);
});
