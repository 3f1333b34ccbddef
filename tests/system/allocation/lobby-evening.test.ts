/** The lobby example on two local clusters, which forward to each other as in the guide to regions. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "vitest";
import { type Cluster, ownPorts, useCluster } from "#tests/process-harness/cluster.ts";
import { playEvening, policyOf, SERVERS_PER_REGION } from "#tests/process-harness/lobby-evening.ts";
import { LOBBY_EXAMPLE } from "#tests/process-harness/lobby-example.ts";

/** Uses one half of this process's port ranges. */
function useRegion(half: number): Cluster {
  const ports = ownPorts().map((flag) =>
    flag.replace(/^(\d+)-\d+$/, (_, first) => `${Number(first) + 125 * half}-${Number(first) + 125 * half + 124}`),
  );
  return useCluster("--no-quick-start", "--allocator-mtls", "--allocator-tokens", "--allocator-port", "0", ...ports);
}

const regions = { eu: useRegion(0), us: useRegion(1) };
const { eu, us } = regions;

const urlOf = async (cluster: Cluster): Promise<string> =>
  JSON.parse(await cluster.stadion("status -o json")).allocatorUrl;
const caOf = (cluster: Cluster): string => readFileSync(join(cluster.dataDir, "allocator", "ca.crt"), "utf8");
const apply = (cluster: Cluster, object: object) => cluster.stadion("apply -f -", { input: JSON.stringify(object) });

test("no player with a seat is turned away or meets strangers", {
  tags: ["slow", "full"],
  timeout: 600_000,
}, async () => {
  const token = (await eu.stadion("token create lobby --namespace default")).trim();
  const { metadata, ...stored } = JSON.parse(await eu.stadion("get allocatortoken lobby -o json"));
  await apply(us, { ...stored, metadata: { ...metadata, uid: undefined, resourceVersion: undefined } });
  const ca = caOf(eu) + caOf(us);
  const urls = { eu: await urlOf(eu), us: await urlOf(us) };
  for (const cluster of [eu, us]) {
    const game = [process.execPath, join(LOBBY_EXAMPLE, "game.ts")];
    await cluster.stadion(["images", "add", "example.com/lobby-game", "--", ...game]);
    await cluster.stadion(["apply", "-f", join(LOBBY_EXAMPLE, "fleet.yaml")]);
    await cluster.stadion(`scale fleet lobby --replicas ${SERVERS_PER_REGION}`);
    const data = { token: btoa(token), "ca.crt": btoa(ca) };
    await apply(cluster, { apiVersion: "v1", kind: "Secret", metadata: { name: "peer" }, data });
    for (const region of ["eu", "us"] as const) {
      const remote = { allocationEndpoints: [new URL(urls[region]).host], secretName: "peer" };
      await apply(cluster, policyOf(region, regions[region] === cluster ? {} : remote));
    }
    await cluster.servers("lobby", SERVERS_PER_REGION);
  }
  const caFile = join(eu.home, "both-cas.crt");
  writeFileSync(caFile, ca);

  await playEvening({
    matchmakers: [`${urls.eu},${urls.us}`, `${urls.us},${urls.eu}`].map((url) => ({
      ALLOCATOR_URL: url,
      ALLOCATOR_TOKEN: token,
      ALLOCATOR_CA_FILE: caFile,
    })),
    servers: async () => [...(await eu.gameServers()), ...(await us.gameServers())],
    kill: async ({ name, region }) => void process.kill(await (region === "eu" ? eu : us).pid(name), "SIGKILL"),
  });
});
