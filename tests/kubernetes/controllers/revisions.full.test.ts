/** Kubernetes compares a ControllerRevision's data as bytes, which the embedded server does not. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { FLEETS } from "#api/agones/resources.ts";
import { CONTROLLER_REVISIONS } from "#api/core/resources.ts";
import { fleetOf, templateOf } from "#tests/controller-harness/changes.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { leaderOf, openRigCluster, type RigCluster } from "../rig/cluster.ts";
import { changeFleet } from "./objects.ts";

let cluster: RigCluster;
beforeAll(async () => {
  cluster = await openRigCluster("Kubernetes");
  await leaderOf([cluster.startController("controller")]);
});
afterAll(() => cluster?.close());

const template = {
  metadata: { labels: { 9: "a", 10: "b" } },
  spec: {
    ...templateOf("1").spec,
    template: {
      spec: { containers: [{ name: "game", image: "game:1", args: ["./setup && exec ./server <in >out"] }] },
    },
  },
};

const revision = (fleet: string, number: number) =>
  eventually(async () => {
    const labelSelector = `agones.dev/fleet=${fleet}`;
    const { items } = await cluster.client.list(CONTROLLER_REVISIONS, { namespace: "default", labelSelector });
    return items.find((each) => each.revision === number) ?? Promise.reject(new Error(`no revision ${number}`));
  });

/** Returns the name of the revision that the first template gets when it is applied again. */
async function revert(fleet: string): Promise<string | undefined> {
  await changeFleet(cluster.client, fleet, { template: templateOf("2") });
  await revision(fleet, 2);
  await changeFleet(cluster.client, fleet, { template });
  return (await revision(fleet, 3)).metadata.name;
}

const label = (name: string | undefined, type: string) =>
  cluster.server.call(
    "PATCH",
    `/apis/apps/v1/namespaces/default/controllerrevisions/${name}`,
    { metadata: { labels: { type } } },
    { contentType: `application/${type}-patch+json` },
  );

test("others can patch a revision whose template has characters that Go escapes", async () => {
  await cluster.client.create(FLEETS, fleetOf("new", 0, "1", { template }));
  const { name } = (await revision("new", 1)).metadata;
  expect(await label(name, "strategic-merge")).toMatchObject({ status: 200 });
  expect(await label(name, "merge")).toMatchObject({ status: 200 });
  expect(await revert("new")).toBe(name);
});

test("a revision in the encoding of 0.2.0 keeps its name, and is used again", async () => {
  await cluster.client.create(FLEETS, fleetOf("old", 0, "1", { template }));
  const recorded = await revision("old", 1);
  const { name = "", namespace, labels, ownerReferences } = recorded.metadata;
  await cluster.client.delete(CONTROLLER_REVISIONS, "default", name);
  await cluster.client.create(CONTROLLER_REVISIONS, {
    ...recorded,
    metadata: { name, namespace, labels, ownerReferences },
  });
  expect(await label(name, "strategic-merge")).toMatchObject({ status: 422 });
  expect(await revert("old")).toBe(name);
});
