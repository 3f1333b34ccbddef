import { expect, test } from "vitest";
import { FLEETS } from "#api/agones/resources.ts";
import { CONFIG_MAPS, SECRETS } from "#api/core/resources.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { statusError } from "#api/meta/status.ts";
import type { Reader } from "#kube/client.ts";
import { openCommandLine } from "#tests/cli-harness/command-line.ts";
import { recordRevision, reportRollout } from "#tests/cli-harness/rollouts.ts";
import { listRevisions } from "./rollout.ts";
import { undoProblems } from "./undo-problems.ts";

/** Revision 1 has these settings, and revision 2 has none. The ConfigMap and the Secret `kept` exist, with the key `mode`. */
async function setUp(game: JsonObject, volumes?: JsonObject[]) {
  const cli = await openCommandLine();
  const { client } = cli;
  const metadata = { name: "kept", namespace: "default" };
  await client.create(CONFIG_MAPS, { apiVersion: "v1", kind: "ConfigMap", metadata, data: { mode: "duel" } });
  await client.create(SECRETS, { apiVersion: "v1", kind: "Secret", metadata, data: { mode: "ZHVlbA==" } });
  const template = (container: JsonObject, more = {}) => ({
    spec: { template: { spec: { containers: [{ name: "game", image: "game:1", ...container }], ...more } } },
  });
  const fleet = await client.create(FLEETS, {
    apiVersion: "agones.dev/v1",
    kind: "Fleet",
    metadata: { ...metadata, name: "arena" },
    spec: { replicas: 1, template: template({}) },
  });
  await recordRevision(client, fleet, 1, template(game, { volumes }));
  await recordRevision(client, fleet, 2);
  return { ...cli, fleet };
}

const variable = (valueFrom: JsonObject) => ({ env: [{ name: "MODE", valueFrom }] });
const MOUNTED = { volumeMounts: [{ name: "data", mountPath: "/data" }] };

test.for<[game: JsonObject, volume: JsonObject | undefined, code: number, text: string]>([
  [
    { envFrom: [{ configMapRef: { name: "kept" } }, { secretRef: { name: "kept" } }] },
    undefined,
    0,
    "ConfigMap kept, Secret kept",
  ],
  [{ envFrom: [{ configMapRef: { name: "gone" } }] }, undefined, 1, "ConfigMap gone"],
  [{ envFrom: [{ configMapRef: { name: "gone", optional: true } }] }, undefined, 0, "ConfigMap gone"],
  [variable({ secretKeyRef: { name: "kept", key: "mode" } }), undefined, 0, "Secret kept"],
  [variable({ configMapKeyRef: { name: "kept", key: "map" } }), undefined, 1, "key map of ConfigMap kept"],
  [MOUNTED, { secret: { secretName: "gone" } }, 1, "Secret gone"],
  [MOUNTED, { projected: { sources: [{ configMap: { name: "gone" } }] } }, 1, "ConfigMap gone"],
  [{}, { secret: { secretName: "gone" } }, 0, ""],
])("an undo to a game with %j and the volume %j exits with %i", async ([game, volume, code, text]) => {
  const { run } = await setUp(game, volume && [{ name: "data", ...volume }]);
  expect(await run("rollout undo arena")).toMatchObject({ code, err: expect.stringContaining(text) });
});

const TWO_MISSING = { envFrom: [{ configMapRef: { name: "rules" } }, { secretRef: { name: "keys" } }] };
const BOTH = expect.stringMatching(/ConfigMap rules.*Secret keys/s);

test("a refusal lists all that --force overrides, and changes nothing", async () => {
  const { run, client, fleet } = await setUp(TWO_MISSING);
  expect(await run("rollout undo arena")).toMatchObject({ code: 1, err: BOTH });
  expect(await client.get(FLEETS, "default", "arena")).toEqual(fleet);
  expect(await run("rollout undo arena --force")).toMatchObject({ code: 0, err: BOTH });
});

test("an abort only warns", async () => {
  const { start, client } = await setUp(TWO_MISSING);
  const rollout = { phase: "Progressing", revision: 2, stableRevision: 1, stableGameServerSet: "arena-1" } as const;
  await reportRollout(client, rollout);
  const aborting = start("rollout abort arena");
  await expect.poll(async () => JSON.stringify(await client.get(FLEETS, "default", "arena"))).toContain('"abort 2');
  const abort = { reason: "AbortRequested", message: "", time: "2027-01-01T00:00:00Z" } as const;
  await reportRollout(client, { ...rollout, phase: "Aborted", abort });
  expect(await aborting.ended).toMatchObject({ code: 0, err: BOTH });
});

test("a check that cannot run needs no force", async () => {
  const { client, fleet } = await setUp(TWO_MISSING);
  const revisions = await listRevisions(client, fleet);
  const denied = { get: () => Promise.reject(statusError("Forbidden", "denied")) } as unknown as Reader;
  const problems = await Promise.all(
    revisions.map((each) => undoProblems({ client: denied, isLocal: true }, fleet, revisions, each)),
  );
  expect(problems.flat().filter(({ needsForce }) => needsForce)).toEqual([]);
  expect(problems[0]?.at(-1)?.message).toEqual(BOTH);
});
