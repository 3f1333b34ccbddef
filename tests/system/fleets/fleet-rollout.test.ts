/**
 * A fleet's conditions, replicas and events, through kubectl.
 * @module-tag slow
 * @module-tag full
 */
import { afterEach, describe, expect, it } from "vitest";
import { parseJson, stringifyJson } from "#api/meta/json.ts";
import { useCluster } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { hasKubectl } from "#tests/process-harness/kubectl.ts";
import { fleet } from "#tests/process-harness/manifests.ts";

const cluster = useCluster("--no-quick-start");
const kubectl = cluster.kubectl.bind(cluster);
const apply = (input: string) => kubectl("apply -f -", { input });
const quick = { replicas: 2, grace: 1 };

afterEach(async () => {
  await kubectl("delete fleets --all --wait=false");
  await eventually(async () => expect(await cluster.gameServers()).toEqual([]));
});

describe.skipIf(!hasKubectl)("kubectl", () => {
  it("waits for the Available and Progressing conditions, and for RolloutBlocked while an outdated server is Allocated", async () => {
    await apply(fleet("arena", { ...quick, labels: { version: "one" } }));
    await kubectl("wait fleet/arena --for=condition=Available --timeout=60s");
    await kubectl("wait fleet/arena --for=condition=Progressing=False --timeout=60s");
    await cluster.stadion("allocate arena");
    await apply(fleet("arena", { ...quick, labels: { version: "two" } }));
    await kubectl("wait fleet/arena --for=condition=RolloutBlocked --timeout=60s");
    await eventually(async () => {
      const described = await kubectl("describe fleet arena");
      expect(described).toMatch(/Reason: +ServersInUse/);
      expect(described).toMatch(/Normal +RolloutBlocked .*1 outdated server is Allocated or Reserved/);
    });
    await kubectl("wait gameserversets --all --for=condition=Available --timeout=60s");
  });

  it("shows why a new version does not start, while the old one keeps serving", async () => {
    await apply(fleet("arena", { ...quick, replicas: 4 }));
    await cluster.servers("arena", 4);
    await apply(fleet("arena", { ...quick, replicas: 4, args: ["--no-such-flag"] }));
    await kubectl("wait fleet/arena --for=condition=RolloutBlocked --timeout=60s");
    await eventually(async () => {
      const described = await kubectl("describe fleet arena");
      expect(described).toMatch(/Reason: +NewServersNotReady/);
      expect(described).toMatch(
        /Warning +RolloutBlocked .*container game exited with code \d+.*; servers are failing before becoming Ready/,
      );
    });
    expect((await cluster.fleet("arena")).status?.readyReplicas).toBeGreaterThanOrEqual(3);
  });

  it("scales through the subresource and a patch, including to zero", async () => {
    await apply(fleet("arena", { ...quick, replicas: 1 }));
    await cluster.servers("arena", 1);
    await kubectl("scale fleet arena --replicas=3");
    await cluster.servers("arena", 3);
    await kubectl(["patch", "fleet", "arena", "--type=merge", "-p", '{"spec":{"replicas":2}}']);
    await cluster.servers("arena", 2);

    await kubectl("scale fleet arena --replicas=0");
    await cluster.servers("arena", 0);
    await kubectl("wait fleet/arena --for=condition=Available=False --timeout=30s");
  });

  it("keeps the scaled replica count through a rollout when the manifest omits replicas", async () => {
    const manifest = (version: string): string => {
      const { spec, ...rest } = parseJson(fleet("arena", { ...quick, labels: { version } })) as {
        readonly spec: { readonly replicas: number };
      };
      const { replicas: _, ...without } = spec;
      return stringifyJson({ ...rest, spec: without });
    };
    await apply(manifest("one"));
    expect((await cluster.fleet("arena")).spec.replicas).toBe(0);
    await kubectl("scale fleet arena --replicas=2");
    await cluster.servers("arena", 2);
    await apply(manifest("two"));
    await eventually(async () => {
      const servers = await cluster.servers("arena", 2);
      expect(servers.map(({ metadata }) => metadata.labels?.version)).toEqual(["two", "two"]);
    });
    expect((await cluster.fleet("arena")).spec.replicas).toBe(2);
  });

  it("accepts a name of 63 characters, and rejects one of 64 and an unknown strategy", async () => {
    const name = "a".repeat(63);
    await apply(fleet(name, { ...quick, replicas: 1 }));
    const [server] = await cluster.servers(name, 1);
    expect(server?.metadata.name?.length).toBeLessThanOrEqual(63);
    const long = await cluster.tryKubectl("apply -f -", { input: fleet("a".repeat(64), quick) });
    expect(long.code).not.toBe(0);
    expect(long.err).toMatch(/metadata\.name/);
    const patch = '{"spec":{"strategy":{"type":""}}}';
    const strategy = await cluster.tryKubectl(["patch", "fleet", name, "--type=merge", "-p", patch]);
    expect(strategy.code).not.toBe(0);
    expect(strategy.err).toMatch(
      /spec\.strategy\.type: Unsupported value: "".*"RollingUpdate", "Recreate"|Unsupported value/,
    );
  });
});
