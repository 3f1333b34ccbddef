/** What `check` does before it plays. The API server has no controllers, and looks like one with Agones. */
import { writeFileSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { FLEETS } from "#api/agones/resources.ts";
import { CUSTOM_RESOURCE_DEFINITIONS } from "#api/core/resources.ts";
import { buildCustomResourceDefinitions } from "#api/definitions/crds.ts";
import { CHECK_LABEL } from "#api/stadion/check.ts";
import { createClient } from "#kube/api-client.ts";
import { httpTransport } from "#kube/transport/transport-http.ts";
import { listenTls, openHttpListener, TOKEN } from "#local-kube/apiserver/testing/http-listener.ts";
import { fleetManifest, startCommand } from "#tests/cli-harness/command-line.ts";
import { kubeconfigText } from "#tests/kubernetes/rig/kubeconfig.ts";

async function openCluster() {
  const listener = await openHttpListener();
  const { folder, socketPath } = listener;
  const cluster = await listenTls(listener);
  const kubeconfig = join(folder, "kubeconfig");
  writeFileSync(kubeconfig, kubeconfigText(cluster.server, TOKEN, atob(cluster["certificate-authority-data"])));
  const transport = httpTransport({ socketPath });
  onTestFinished(() => transport.close());
  const client = createClient(transport);
  for (const definition of buildCustomResourceDefinitions())
    await client.create(CUSTOM_RESOURCE_DEFINITIONS, definition);
  return {
    client,
    addFleet: (name: string, metadata = {}) =>
      client.create(FLEETS, {
        ...fleetManifest(name, 1),
        metadata: { name, namespace: "default", ...metadata },
      } as Fleet),
    check: (flags: string) => startCommand(`--kubeconfig ${kubeconfig} check --timeout 1s ${flags}`).ended,
  };
}

test("where other callers could get its servers, it says so first, and needs consent beside other games", {
  tags: "extra",
}, async () => {
  const { check, addFleet } = await openCluster();
  const hasRun = { code: 1, err: expect.stringMatching(/^Warning/), out: expect.stringContaining("NotReady") };
  expect(await check("--yes")).toMatchObject({ code: 2, err: expect.stringContaining("--image") });
  expect(await check("--image game")).toMatchObject(hasRun);
  await addFleet("arena");
  expect(await check("--image game")).toMatchObject({ code: 2, out: "", err: expect.stringContaining("--yes") });
  expect(await check("--image game --yes")).toMatchObject(hasRun);
});

test("removes the check of another machine or container only after it has expired, and never a user's copy", {
  tags: "extra",
}, async () => {
  const { check, addFleet, client } = await openCluster();
  const heldUntil = (year: number, host = "another-machine") => ({
    labels: { [CHECK_LABEL]: "any" },
    annotations: { "stadion.dev/check-holder": `${year}-01-01T00:00:00Z 4194305 ${host}` },
  });
  await addFleet("copy", heldUntil(2000));
  await addFleet("stadion-check-00000000", heldUntil(2000));
  await addFleet("stadion-check-11111111", heldUntil(3000));
  await addFleet("stadion-check-22222222", heldUntil(3000, `${hostname()} pid:[1]`));
  await check("--image game");
  const { items } = await client.list(FLEETS);
  expect(items.map(({ metadata }) => metadata.name)).toEqual([
    "copy",
    "stadion-check-11111111",
    "stadion-check-22222222",
  ]);
});

test.each([
  ["--rate 21", "from 0.1 to 20"],
  ["--rate fast", "from 0.1 to 20"],
  ["--servers 0", "from 1 to 100"],
  ["--for 25h", "from 1s to 24h"],
  ["--token-file token", "need --allocator"],
  ["--allocator localhost:443", "must be an https://"],
  ["--allocator https://localhost --cert client.crt", "together"],
  ["--allocator https://localhost --cacert absent.crt", "absent.crt"],
])("refuses %s", async (flags, message) => {
  expect(await startCommand(`check ${flags}`).ended).toMatchObject({ code: 2, err: expect.stringContaining(message) });
});
