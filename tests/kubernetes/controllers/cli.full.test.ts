/** The commands that depend on controllers, on both API servers. */
import { writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { FLEETS, GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import { NAMESPACES } from "#api/core/resources.ts";
import { TIMEOUT_MS } from "#cli/completion/names.ts";
import { isRetired } from "#rules/gameserver/drain.ts";
import { systemClock } from "#runtime/clock.ts";
import { autoscalerManifest, startCommand } from "#tests/cli-harness/command-line.ts";
import { fleetOf, templateOf } from "#tests/controller-harness/changes.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { CLUSTER_KINDS, leaderOf, openRigCluster, type RigCluster } from "../rig/cluster.ts";
import { accountKubeconfig } from "../rig/permissions.ts";
import { allocate, census, changeFleet, serverNamed, serversOf } from "./objects.ts";

/** Completion gives up after two seconds, which a busy machine can need. `complete.test.ts` tests that limit. */
async function withoutCompletionLimit(line: string): Promise<string> {
  const { after } = systemClock;
  using _ = vi
    .spyOn(systemClock, "after")
    .mockImplementation((ms, callback) => (ms === TIMEOUT_MS ? () => {} : after(ms, callback)));
  return (await startCommand(line).ended).out;
}

describe.each(CLUSTER_KINDS)("on the %s API server", (kind) => {
  let cluster: RigCluster;
  beforeAll(async () => {
    cluster = await openRigCluster(kind);
    await leaderOf([cluster.startController("controller")]);
  });
  afterAll(() => cluster?.close());

  const start = (command: string) => startCommand(`--kubeconfig ${cluster.server.kubeconfig} ${command}`);
  const run = (command: string) => start(command).ended;
  const reaches = (fleet: string, states: object) =>
    eventually(async () => expect(census(await serversOf(cluster.client, fleet))).toEqual(states));
  const waiting = (running: ReturnType<typeof start>) =>
    eventually(() => expect(running.err.join()).toContain("to finish"));

  test("init, allocate, describe, scale, status and completion work together", async () => {
    const file = `${cluster.server.kubeconfig}.fleet.yaml`;
    writeFileSync(file, (await run("init arena -f -")).out);
    expect(await run(`apply -f ${file}`)).toMatchObject({ code: 0, err: "" });
    await reaches("arena", { Ready: 2 });
    await eventually(async () => expect((await run("allocate arena -l !match --label match=17")).code).toBe(0));
    expect((await run("describe gs -l match=17")).out).toMatch(/state: Allocated[\s\S]*game +Running[\s\S]*Events/);
    // Normal events are written a second late.
    await eventually(async () =>
      expect((await run("describe fleet arena")).out).toMatch(
        /arena +Buffer[\s\S]*Allocated +1[\s\S]*SuccessfulCreate/,
      ),
    );
    expect((await run("describe nodes")).out).toContain("north");
    expect((await run("scale fleet arena --replicas 5")).err).toContain("autoscaler arena manages");
    await cluster.client.create(FLEETAUTOSCALERS, autoscalerManifest("typo", "arnea"));
    expect((await run("status")).out).toContain("did you mean arena?");
    const line = `completion bash -- --kubeconfig ${cluster.server.kubeconfig} allocate a`;
    expect(await withoutCompletionLimit(line)).toBe("arena");
    expect(await run(`delete -f ${file}`)).toMatchObject({ code: 0, err: expect.stringContaining("ends 1 match") });
  });

  test("a drain ends no match while allocations continue and a rollout is blocked", async () => {
    const { client } = cluster;
    await client.create(FLEETS, fleetOf("busy", 8));
    await reaches("busy", { Ready: 8 });
    const matches = [
      await eventually(async () => (await allocate(cluster, "busy")) ?? Promise.reject(new Error("none"))),
    ];
    await changeFleet(client, "busy", { template: templateOf("silent") });
    await eventually(async () => expect(census(await serversOf(client, "busy")).Scheduled).toBeGreaterThan(0));
    await client.create(FLEETAUTOSCALERS, autoscalerManifest("busy", "busy"));

    const drain = start("delete fleet busy --drain");
    await eventually(async () => {
      const name = await allocate(cluster, "busy");
      if (name) matches.push(name);
      const servers = await serversOf(client, "busy");
      expect(census(servers)).toEqual({ Allocated: matches.length });
      expect(servers.every(isRetired)).toBe(true);
    });
    for (const [at, name] of matches.entries()) {
      expect((await client.get(GAMESERVERS, "default", name)).metadata.deletionTimestamp).toBeUndefined();
      await cluster.setState(name, at % 2 ? "Shutdown" : "RequestReady");
      expect(await allocate(cluster, "busy")).toBeUndefined();
    }
    expect(await drain.ended).toMatchObject({ code: 0, out: "fleetautoscalers/busy deleted\nfleets/busy deleted" });
    await reaches("busy", {});
  });

  test("a fleet that is scaled up after an interrupted drain replaces its retired server", async () => {
    await cluster.client.create(FLEETS, fleetOf("back", 1));
    const name = await eventually(async () => (await allocate(cluster, "back")) ?? Promise.reject(new Error("none")));
    expect((await run("delete fleet back --drain --timeout 1")).code).toBe(5);
    await run("scale fleet back --replicas 1");
    await cluster.setState(name, "RequestReady");
    await eventually(async () => expect(await allocate(cluster, "back")).toMatch(new RegExp(`^(?!${name})back-`)));
    await reaches("back", { Allocated: 1 });
  });

  test.runIf(kind === "Kubernetes")(
    "a script with narrow permissions can still allocate, scale and delete",
    async () => {
      const { client, server } = cluster;
      const metadata = { name: "narrow" };
      const rbac = "rbac.authorization.k8s.io";
      const rules = [
        { apiGroups: ["agones.dev"], resources: ["fleets"], verbs: ["get", "delete"] },
        { apiGroups: ["agones.dev"], resources: ["fleets/scale"], verbs: ["patch"] },
        { apiGroups: ["allocation.agones.dev"], resources: ["gameserverallocations"], verbs: ["create"] },
      ];
      await server.call("POST", "/api/v1/namespaces/default/serviceaccounts", { metadata });
      await server.call("POST", `/apis/${rbac}/v1/namespaces/default/roles`, { metadata, rules });
      await server.call("POST", `/apis/${rbac}/v1/namespaces/default/rolebindings`, {
        metadata,
        roleRef: { apiGroup: rbac, kind: "Role", name: "narrow" },
        subjects: [{ kind: "ServiceAccount", name: "narrow", namespace: "default" }],
      });
      const kubeconfig = await accountKubeconfig(server, "default", "narrow", dirname(server.kubeconfig));
      const narrow = (command: string) => startCommand(`--kubeconfig ${kubeconfig} ${command}`).ended;
      await client.create(FLEETS, fleetOf("narrow", 0));
      await eventually(async () => expect((await narrow("allocate narrow --label a=b")).code).toBe(4));
      expect(await narrow("scale fleet narrow --replicas 1")).toMatchObject({ code: 0, err: "" });
      await client.create(FLEETAUTOSCALERS, autoscalerManifest("narrow", "narrow"));
      expect(await narrow("describe fleet narrow")).toMatchObject({
        code: 0,
        err: expect.stringContaining("no permission"),
      });
      expect(await narrow("delete fleet narrow --drain")).toMatchObject({
        code: 1,
        out: "",
        err: expect.stringContaining("cannot patch"),
      });
      expect(await narrow("delete fleet narrow")).toEqual({
        code: 0,
        out: "fleets/narrow deleted",
        err: expect.stringContaining("cannot tell"),
      });
    },
  );

  test("a namespace is drained of fleets, sets and single servers", async () => {
    const { client } = cluster;
    const namespace = "event";
    await client.create(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: namespace } });
    const { spec, apiVersion } = fleetOf("a", 1, "silent");
    await client.create(FLEETS, { apiVersion, kind: "Fleet", metadata: { name: "a", namespace }, spec });
    await client.create(GAMESERVERSETS, {
      apiVersion,
      kind: "GameServerSet",
      metadata: { name: "b", namespace },
      spec: { ...spec, replicas: 1 },
    });
    for (const name of ["idle", "match"])
      await client.create(GAMESERVERS, { ...serverNamed(name, spec.template.spec), metadata: { name, namespace } });
    const states = async () => census((await client.list(GAMESERVERS, { namespace })).items);
    const setState = (state: string) =>
      client.patch(GAMESERVERS, namespace, "match", { type: "merge", patch: { status: { state } } });
    await eventually(async () => expect(await states()).toEqual({ Scheduled: 4 }));
    await setState("Allocated");
    const drain = start(`delete namespace ${namespace} --drain`);
    await waiting(drain);
    await eventually(async () => expect(await states()).toEqual({ Allocated: 1 }));
    expect((await client.get(NAMESPACES, "", namespace)).metadata.deletionTimestamp).toBeUndefined();
    await setState("Ready");
    expect(await drain.ended).toMatchObject({ code: 0, out: "namespaces/event is being deleted" });
  });
});
