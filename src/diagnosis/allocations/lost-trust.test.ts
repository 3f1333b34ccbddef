import { expect, test } from "vitest";
import type { GameServerSet } from "#api/agones/fleet/fleet.ts";
import { type AllocationDemand, expiryLabels, type RecentRequests } from "#api/allocation/coordination.ts";
import { notFound, statusError } from "#api/meta/status.ts";
import { timeText } from "#api/meta/time.ts";
import type { Reader } from "#kube/client.ts";
import { bucketOf } from "#rules/allocation/recent-requests.ts";
import { serverOf } from "#tests/controller-harness/allocation.ts";
import { fleetOf, templateOf } from "#tests/controller-harness/changes.ts";
import { decideAllocationStatus } from "./decide-allocation-status.ts";
import { readLostTrust } from "./lost-trust.ts";
import { type ClusterObjects, snapshotOf } from "./snapshot.ts";

const NOW = Date.UTC(2030, 0, 1, 12);
const service = { namespace: "games-system" };
const webhook = (caBundle?: string) => ({ webhooks: [{ clientConfig: { service, caBundle } }] });
const installed = (caBundle?: string, data?: object): Record<string, object> => ({
  "/agones-validation-webhook": webhook(caBundle),
  "/agones-mutation-webhook": webhook(caBundle),
  "/zzz-agones-mutation-webhook": webhook(caBundle),
  "/v1.allocation.agones.dev": { spec: { service, caBundle } },
  "games-system/allocator-client-ca": { metadata: {}, data },
});
const INTACT = installed("Y2E=", { "allocator-client.default.crt": "Y2E=" });
const ERASED = installed();
const EMPTY_LIST = installed("Y2E=", {});

function calls(...groups: Partial<RecentRequests>[]) {
  const recent = groups.map((each) => ({ lastTime: timeText(NOW), counts: { [bucketOf(NOW)]: 5 }, ...each }));
  const metadata = { namespace: "default", labels: expiryLabels(NOW + 1000) };
  return { demands: [{ metadata, spec: { requests: [], recent } } as unknown as AllocationDemand] };
}
const SERVED = { outcome: "Served", fleet: "arena" } as const;
const UNTRUSTED = {
  outcome: "Failed",
  rejected: "UnknownCaller",
  message: "the client certificate is not trusted",
} as const;
const REVOKED = { ...UNTRUSTED, rejected: "KnownCaller", message: `certificate:lobby: ${UNTRUSTED.message}` } as const;
const OLD_TOKEN = { ...REVOKED, message: "token:lobby: the token has expired" };

/** `objects` are by namespace and name. */
async function statusOf(objects: Record<string, object>, scene: Partial<ClusterObjects> = {}) {
  const get = async (_: unknown, namespace: string, name: string) => {
    const found = objects[`${namespace}/${name}`] ?? notFound("", "objects", name);
    if (found instanceof Error) throw found;
    return found;
  };
  const cluster: ClusterObjects = {
    ...{ nodes: [], sets: [], autoscalers: [], policies: [], healthReports: [], demands: [] },
    fleets: [fleetOf("arena", 1)],
    servers: [serverOf("a", {}, { "agones.dev/fleet": "arena" })],
    ...scene,
  };
  const { lostTrust } = await readLostTrust({ get } as Pick<Reader, "get">);
  return decideAllocationStatus({ ...snapshotOf(cluster, false, NOW), lostTrust });
}

const rejectedServers = {
  servers: [],
  sets: [
    {
      metadata: { name: "only", namespace: "default", labels: { "agones.dev/fleet": "arena" } },
      spec: { replicas: 1, template: templateOf("1") },
      status: {
        conditions: [
          {
            type: "Available",
            status: "False",
            reason: "CreationRefused",
            message: 'failed to create game servers: failed calling webhook "mutations.agones.dev": x509',
          },
        ],
      },
    } as unknown as GameServerSet,
  ],
};
const forbidden = Object.fromEntries(Object.keys(ERASED).map((key) => [key, statusError("Forbidden", "no")]));
const annotations = { "stadion.dev/client-namespaces": "default" };

test.each<[string, string, string, Record<string, object>, Partial<ClusterObjects>?]>([
  ["an intact installation", "Idle", "", INTACT],
  ["an intact installation and a stranger", "AtRisk", "UnknownCallers", INTACT, calls(UNTRUSTED)],
  ["objects that the user may not read", "AtRisk", "UnknownCallers", forbidden, calls(UNTRUSTED)],
  ["everything erased", "AtRisk", "CaBundleMissing,TrustListEmpty", ERASED, calls(UNTRUSTED)],
  ["everything erased, and no server left", "AtRisk", "CaBundleMissing,TrustListEmpty", ERASED, rejectedServers],
  ["a rejection by an intact webhook", "AtRisk", "CreationRefused", INTACT, rejectedServers],
  ["an empty list that rejects a known matchmaker", "Refusing", "TrustListEmpty", EMPTY_LIST, calls(REVOKED)],
  ["an empty list and an expired token", "Refusing", "CredentialsRejected", EMPTY_LIST, calls(OLD_TOKEN)],
  ["a list that never had an entry", "Idle", "", EMPTY_LIST],
  [
    "a list that the Job had filled",
    "AtRisk",
    "TrustListEmpty",
    { ...INTACT, "games-system/allocator-client-ca": { metadata: { annotations } } },
  ],
  [
    "no bundle for an allocation API that nobody uses",
    "Serving",
    "CaBundleMissing",
    { ...INTACT, "/v1.allocation.agones.dev": { spec: { service } } },
    calls(SERVED),
  ],
  [
    "an allocation API that is not verified",
    "Idle",
    "",
    { ...INTACT, "/v1.allocation.agones.dev": { spec: { service, insecureSkipTLSVerify: true } } },
  ],
  [
    "no bundle for Autopilot's webhook",
    "Idle",
    "CaBundleMissing",
    { ...INTACT, "/zzz-agones-mutation-webhook": webhook() },
  ],
])("with %s, the state is %s and the causes are [%s]", async (_, state, reasons, objects, scene) => {
  const status = await statusOf(objects, scene);
  expect([status.state, status.causes.map(({ reason }) => reason).join()]).toEqual([state, reasons]);
});

test("the cause names the objects, and a remedy for their namespace", async () => {
  const [cause] = (await statusOf({ ...INTACT, "/agones-mutation-webhook": webhook() })).causes;
  expect(cause).toMatchObject({
    message: expect.stringContaining("no CA bundle for agones-mutation-webhook."),
    advice: expect.stringContaining("kubectl delete jobs -n games-system -l component=certificates"),
    fleets: ["default/arena"],
  });
});
