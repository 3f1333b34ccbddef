import { afterAll, expect, test } from "vitest";
import { FLEETS, GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { inProcessTransport } from "#kube/transport/transport-in-process.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { templateOf } from "#tests/controller-harness/changes.ts";
import { openTestApi } from "#tests/controller-harness/embedded-api.ts";
import { fixed } from "#tests/controller-harness/release-fleets.ts";
import { annotated, throughGoTypes } from "./testing/agones-types.ts";
import { testTypedUpdates } from "./testing/typed-update-suite.ts";

const api = await openTestApi({ clock: new FakeClock(), random: () => 0 });
afterAll(() => api.close());

testTypedUpdates({
  transport: inProcessTransport(api.handler, { username: "admin", groups: [] }),
  namespace: "default",
});

test.each([true, false])("typed updates leave a canary release where it is, with paused: %s", async (paused) => {
  const template = { spec: { ...templateOf("good").spec, lifetime: { maxAllocatedSeconds: 600 } } };
  const { world, traffic } = await fixed(2, { spec: { template, strategy: { canary: { steps: [{ weight: 5 }] } } } });
  const { client } = world.api;
  await world.changeFleet("arena", (fleet) => ({ ...fleet, spec: { ...fleet.spec, paused } }));
  await traffic.release("good2");
  await traffic.idle(40_000, 2000);
  const state = async () => ({
    // On the local cluster, the hash depends on the order of the template's fields.
    rollout: { ...(await traffic.rollout()), templateHash: undefined },
    history: await client
      .raw("GET", "/apis/apps/v1/namespaces/default/controllerrevisions")
      .then((list) => (list as { items?: unknown }).items),
    servers: (await world.servers()).map(({ metadata, spec }) => [metadata.name, spec]),
  });
  const before = await state();

  await world.changeFleet("arena", (fleet) => annotated(throughGoTypes(fleet)));
  await client.updateStatus(FLEETS, throughGoTypes(await traffic.fleet()));
  for (const set of await world.sets()) await client.update(GAMESERVERSETS, annotated(throughGoTypes(set)));
  for (const server of await world.servers()) await client.update(GAMESERVERS, annotated(throughGoTypes(server)));
  await traffic.idle(40_000, 2000);
  expect(await state()).toEqual(before);
});
