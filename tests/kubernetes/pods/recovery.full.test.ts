/** A misconfiguration is named in the log, and the program recovers by itself once it is corrected. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { SECRETS } from "#api/core/resources.ts";
import { createAuthority } from "#net/tls/tls-authority.ts";
import { systemClock } from "#runtime/clock.ts";
import { PodCluster, SYSTEM } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { assertPlaying, fleet, startMatch, untilReady } from "../pod-cluster/games.ts";

const cluster = await PodCluster.connect();

beforeAll(async () => {
  await cluster.reset();
  await cluster.install("agones.ping.install=false", "agones.allocator.install=false");
});
afterAll(() => cluster.reset());

function untilLogged(component: string, pattern: RegExp, timeoutMs = 10_000): Promise<void> {
  return retry(async () => expect(await cluster.logsOf(component)).toMatch(pattern), timeoutMs);
}

test("the controller logs a missing permission, and recovers once it is granted", async () => {
  const { metadata, ...role } = JSON.parse(
    await cluster.kubectl("get", "clusterrole/agones-controller", "--output=json"),
  );
  const setRules = (rules: unknown) =>
    cluster.kubectl("patch", "clusterrole", metadata.name, `--patch=${JSON.stringify({ rules })}`);
  await setRules(role.rules.filter(({ resources }: { resources: string[] }) => !resources.includes("gameserversets")));
  await cluster.apply(fleet("forbidden", 1));
  await untilLogged("controller", /cannot (list|create) resource \W+gameserversets/);
  await setRules(role.rules);
  await untilReady(cluster, "forbidden", 1);
});

test("extensions logs an expired certificate, and recovers once it is replaced", async () => {
  const name = "stadion-agones-cert";
  const { data: valid = {} } = await cluster.client.get(SECRETS, SYSTEM, name);
  const setData = (data: typeof valid) =>
    cluster.client.patch(SECRETS, SYSTEM, name, { type: "merge", patch: { data } });
  const authority = await createAuthority({
    commonName: "old",
    clock: { ...systemClock, now: () => Date.UTC(2001, 0) },
  });
  const { certificate, key } = await authority.issue({ commonName: "expired" });
  await setData({ "server.crt": btoa(certificate), "server.key": btoa(key) });
  // kubelet takes up to 15 seconds to update the mounted Secret.
  await untilLogged("extensions", /expired/i, 25_000).finally(() => setData(valid));
  await cluster.untilServing();
  await assertPlaying(cluster, await startMatch(cluster, "renewed"));
});

test("the controller logs an unreachable API server, and recovers once it is reachable", async () => {
  const rule = "INPUT -i cni0 -p tcp --dport 6443 -j DROP".split(" ");
  cluster.sandbox.exec("iptables", "--insert", ...rule);
  await untilLogged("controller", /API server is not responding/).finally(() =>
    cluster.sandbox.exec("iptables", "--delete", ...rule),
  );
  await assertPlaying(cluster, await startMatch(cluster, "reconnected"));
});
