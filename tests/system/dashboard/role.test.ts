import { expect, test } from "vitest";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import { PODS } from "#api/core/resources.ts";
import { VIEWS } from "#dashboard/view-query.ts";
import { describeMatch } from "#rules/match/describe.ts";
import { matchMetadata } from "#rules/match/names.ts";
import { transition } from "#rules/match/transition.ts";
import { reportRollout } from "#tests/cli-harness/rollouts.ts";
import { fleetOf } from "#tests/controller-harness/changes.ts";
import { storedServer, viewerRules } from "#tests/process-harness/dashboard.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { setUp } from "./fixture.ts";
import { permissionFor, permissionsIn } from "./permissions.ts";

/** `get` and `describe` read any kind by name, and `match` has two calls of its own. */
const ONLY_FOR_THE_CLI =
  /^get (?!\/pods|agones\.dev\/(fleets|gameservers)$)\S+$|\/namespaces$|\/(getmatch|listmatches)$/;

test("the chart's roles for viewers have exactly what the pages and the CLI use", { tags: "extra" }, async () => {
  const { client, send, call, expectFrame, requests } = await setUp();
  const fleet = await client.create(FLEETS, fleetOf("arena", 1));
  await reportRollout(client, { phase: "Complete", revision: 1, stableRevision: 1 });
  const idle = await client.create(GAMESERVERS, storedServer({ name: "arena" }));
  const request = { metadata: matchMetadata<string>({}, {}, "m") };
  const server = await client.update(GAMESERVERS, transition(idle, { type: "Allocate", request, now: Date.now() }));
  const names = { namespace: "default", name: "arena" };
  await client.create(PODS, {
    apiVersion: "v1",
    kind: "Pod",
    metadata: names,
    spec: { containers: [{ name: "game", image: "game" }] },
  });
  await expectFrame("view=matches", { view: { running: 1 } });
  await call("/api/match-log", { ...names, uid: describeMatch(server).matchUid });
  await call("/api/logs?namespace=default&name=arena");
  await call("/api/dry-run", { namespace: "default", manifest: "spec: {}" });
  await call("/api/diff", { ...names, uid: fleet.metadata.uid });
  await client.update(GAMESERVERS, { ...server, status: { ...server.status, state: "Shutdown" } });

  const granted = permissionsIn(viewerRules()).filter((each) => !ONLY_FOR_THE_CLI.test(each));
  // A page's own watches last only while it is open.
  for (const view of VIEWS) await send(`/api/view?view=${view}&namespace=default&name=arena`);
  await eventually(async () => expect([...new Set(requests().map(permissionFor))].sort()).toEqual(granted));
});
