import { expect, test } from "vitest";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import { GAMESERVERRECORDS } from "#api/endings/record.ts";
import { statusError } from "#api/meta/status.ts";
import { fleetOf } from "#tests/controller-harness/changes.ts";
import { listObjects } from "./allocations/snapshot.ts";
import { runChecks } from "./checks.ts";
import { diagnose } from "./diagnose.ts";
import { findMatch } from "./ends/find-match.ts";
import { describeUnchecked } from "./problems/problem.ts";
import type { Source } from "./source.ts";

const CRASH = {
  ...{ gameServerName: "a", gameServerUID: "a", fleetName: "arena", labels: { match: "17" } },
  ...{ reason: "Crashed", inMatch: true, exitCode: 1, endedAt: "2030-01-01T00:00:00Z" },
};

/** A user on Kubernetes who may only list fleets, servers and records. */
function viewer() {
  const warnings: string[] = [];
  const refuse = () => Promise.reject(statusError("Forbidden", "refused"));
  const readable = new Map<object, object[]>([
    [FLEETS, [fleetOf("arena", 0)]],
    [GAMESERVERS, []],
    [GAMESERVERRECORDS, [{ metadata: { namespace: "default", name: "a" }, spec: CRASH }]],
  ]);
  const list = async (type: object) => (readable.has(type) ? { metadata: {}, items: readable.get(type) } : refuse());
  const warn = (warning: string) => warnings.push(warning);
  const source = { client: { list, get: refuse }, transport: { exchange: refuse }, warn } as unknown as Source;
  return { source, warnings };
}

test("without permission to ask the match service, a record gives the outcome", async () => {
  const { source, warnings } = viewer();
  expect(await findMatch(source, { namespace: "default", matchId: "17" })).toMatchObject({
    state: "Ended",
    outcome: "Failed",
    endCause: "Crashed",
    endedAtExact: false,
  });
  expect(warnings).toEqual([
    expect.stringContaining("the match service was not checked"),
    expect.stringContaining("MatchHistories"),
  ]);
});

test("the checks that a user may not run are listed", async () => {
  const { source } = viewer();
  const objects = await listObjects(source.client, { namespaces: [undefined, "default"] });
  const options = { isLocal: false, commandPrefix: "stadion", now: 0 };
  const { unchecked } = diagnose(objects, await runChecks(source, objects), options);
  expect(describeUnchecked(unchecked)).toMatch(
    /^Not checked: .*nodes, CA bundles, .*trust list \(permission denied\)\.$/,
  );
});
