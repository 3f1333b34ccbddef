import { expect, test } from "vitest";
import { featureGates } from "#api/agones/feature-gates.ts";
import type { JsonObject } from "#api/meta/json.ts";
import type { AgonesAdmissionOptions } from "./admission.ts";
import { createKinds, type KindAdmission } from "./admission-kinds.ts";

const admission = (kind: string, options: Partial<AgonesAdmissionOptions> = {}) =>
  createKinds({ gates: featureGates(), version: "1", runnerNeedsCommand: true, ...options }).get(
    `${kind}.agones.dev`,
  ) as KindAdmission;

interface Changes {
  readonly game?: JsonObject;
  readonly pod?: JsonObject;
}

const spec = ({ game, pod }: Changes = {}): JsonObject => ({
  reuse: { maxMatches: 5 },
  container: "game",
  template: {
    spec: {
      containers: [
        { name: "logs", image: "logs" },
        { name: "game", image: "game", command: ["/game"], ...game },
      ],
      ...pod,
    },
  },
});
const metadata = { name: "arena" };
const SET = { apiVersion: "agones.dev/v1", kind: "GameServerSet", name: "arena", uid: "1", controller: true };
const member = (spec: JsonObject): JsonObject => ({ metadata: { ...metadata, ownerReferences: [SET] }, spec });
const owner = (spec: JsonObject): JsonObject => ({
  metadata,
  spec: { replicas: 1, strategy: { type: "Recreate" }, template: { spec } },
});
const rejected = (kind: KindAdmission, object: JsonObject) => kind.createErrors(object).map(({ field }) => field);

const POD = "spec.template.spec";
const GAME = `${POD}.containers[1]`;
const mount = (mountPath: string): Changes => ({ game: { volumeMounts: [{ name: "data", mountPath }] } });
const rule = (action: string) => ({ restartPolicy: "Never", restartPolicyRules: [{ action }] });
const init = (container: JsonObject): Changes => ({
  pod: { initContainers: [{ name: "a", image: "a", ...container }] },
});

test.each<[string, Changes, string?]>([
  ["a command", {}],
  ["no command", { game: { command: [] } }, `${GAME}.command`],
  ["Windows as its OS", { pod: { os: { name: "windows" } } }, "spec.reuse"],
  ["Windows nodes", { pod: { nodeSelector: { "kubernetes.io/os": "windows" } } }, "spec.reuse"],
  ["the runner's volume", { pod: { volumes: [{ name: "stadion-runner" }] } }, `${POD}.volumes[0].name`],
  ["the runner's container", init({ name: "stadion-runner" }), `${POD}.initContainers[0].name`],
  ["the runner's path", mount("/stadion-runner/"), `${GAME}.volumeMounts[0].mountPath`],
  ["a path below the runner's", mount("/stadion-runner/tmp"), `${GAME}.volumeMounts[0].mountPath`],
  ["a path beside the runner's", mount("/stadion-runners")],
  ["a Pod that restarts", { pod: { restartPolicy: "OnFailure" } }, `${POD}.restartPolicy`],
  ["a game that restarts", { game: { restartPolicy: "Always" } }, `${GAME}.restartPolicy`],
  ["a game that is exempt from restarts", { pod: { restartPolicy: "Always" }, game: { restartPolicy: "Never" } }],
  ["a rule that restarts the game", { game: rule("Restart") }, `${GAME}.restartPolicyRules`],
  ["a rule that restarts another container", init(rule("Restart"))],
  ["a rule that restarts all", init(rule("RestartAllContainers")), `${POD}.initContainers[0].restartPolicyRules`],
])("validates reuse with %s alike in each kind", (_, changes, field) => {
  expect(rejected(admission("GameServer"), member(spec(changes)))).toEqual(field ? [field] : []);
  const { reuse: _reuse, ...plain } = spec(changes);
  for (const kind of [admission("Fleet"), admission("GameServerSet")]) {
    expect(rejected(kind, owner(spec(changes)))).toEqual(field ? [`spec.template.${field}`] : []);
    expect(rejected(kind, owner(plain))).toEqual([]);
  }
});

test("only a local cluster accepts an only container without a command", () => {
  const fleet = owner({ reuse: { maxMatches: 5 }, template: { spec: { containers: [{ name: "a", image: "a" }] } } });
  expect(rejected(admission("Fleet"), fleet)).toEqual([`spec.template.${POD}.containers[0].command`]);
  expect(rejected(admission("Fleet", { runnerNeedsCommand: undefined }), fleet)).toEqual([]);
});

test("rejects reuse outside a set", () => {
  expect(rejected(admission("GameServer"), { metadata, spec: spec() })).toEqual(["spec.reuse"]);
});

test("without sidecar containers a Fleet cannot start to reuse, but one that already does can be updated", () => {
  const [fleets, fleet] = [admission("Fleet", { gates: featureGates({ SidecarContainers: false }) }), owner(spec())];
  expect(rejected(fleets, fleet)).toEqual(["spec.template.spec.reuse"]);
  expect(fleets.updateErrors(fleet, fleet)).toEqual([]);
});

test("warns about a deadline for the whole Pod", () => {
  const warnings = admission("Fleet").warnings?.(owner(spec({ pod: { activeDeadlineSeconds: 3600n } })));
  expect(warnings).toContainEqual(expect.stringContaining("spec.template.spec.template.spec.activeDeadlineSeconds"));
});

test("warns about the game's liveness probe, hooks and TMPDIR, and about other containers, but not again for each server", () => {
  const exec = { exec: { command: ["true"] } };
  const env = [{ name: "TMPDIR", value: "/data" }];
  const own = spec({ game: { livenessProbe: exec, lifecycle: { postStart: exec, preStop: exec }, env } });
  const warnings = admission("Fleet").warnings?.(owner(own));
  expect(warnings?.map((warning) => warning.split(":")[0])).toEqual(
    ["livenessProbe", "lifecycle.postStart", "lifecycle.preStop", "env[0]"]
      .map((at) => `spec.template.${GAME}.${at}`)
      .concat("spec.template.spec.reuse"),
  );
  expect(admission("Fleet").warnings?.(owner(spec()))).toEqual([expect.stringContaining("other containers")]);
  expect(admission("GameServer").warnings?.(member(own))).toEqual([]);
});
