/**
 * Why servers ended, with real processes.
 * @module-tag slow
 * @module-tag full
 */
import { expect, test } from "vitest";
import { askUdp } from "#tests/process-harness/ask.ts";
import { useCluster } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { failingFleet } from "#tests/process-harness/failing-game.ts";

const cluster = useCluster("--no-quick-start");

async function startMatches(fleet: string, replicas: number, spec: object) {
  const container = { image: "node" };
  await cluster.stadion("apply -f -", { input: JSON.stringify(failingFleet(fleet, { replicas, container, spec })) });
  await cluster.servers(fleet, replicas);
  const allocate = async () => JSON.parse(await cluster.stadion(`allocate ${fleet} -o json`)).status;
  return Promise.all(Array.from({ length: replicas }, allocate));
}

test("stadion why reports each failure's reason, even if the control plane was down when it happened", async () => {
  await cluster.stadion(["images", "add", "node", "--", process.execPath]);
  const health = { initialDelaySeconds: 3, periodSeconds: 2, failureThreshold: 2 };
  const [exit, segfault, hang, deleted] = await startMatches("arena", 4, { health });
  expect(await cluster.stadion(`why ${exit.gameServerName}`)).toContain("It is Allocated on ");
  const [limited] = await startMatches("limited", 1, { lifetime: { maxAllocatedSeconds: 4 } });
  await cluster.stadion(`delete pod ${deleted.gameServerName}`);
  await eventually(async () => expect(await cluster.stadion("why arena")).toContain("PodDeleted"));

  const { pid } = cluster.part("control-plane");
  process.kill(pid, "SIGSTOP");
  try {
    for (const [failure, { address, ports }] of Object.entries({ exit, segfault, hang }))
      await askUdp({ address, port: ports[0].port }, failure);
  } finally {
    process.kill(pid, "SIGKILL");
  }

  const endings = async (fleet: string) => {
    const { failures } = JSON.parse(await cluster.stadion(`why fleet/${fleet} -o json`));
    return Object.fromEntries(failures.map((ending: { gameServerName: string }) => [ending.gameServerName, ending]));
  };
  await eventually(
    async () =>
      expect({ ...(await endings("arena")), ...(await endings("limited")) }).toMatchObject({
        [exit.gameServerName]: { reason: "Crashed", inMatch: true, exitCode: 3, revision: 1 },
        [segfault.gameServerName]: { reason: "Crashed", inMatch: true, signal: "SIGSEGV" },
        [hang.gameServerName]: { reason: "HealthTimeout", inMatch: true },
        [deleted.gameServerName]: { reason: "PodDeleted", inMatch: true },
        [limited.gameServerName]: { reason: "MaxAllocatedSeconds", inMatch: true },
      }),
    { every: 2000, within: 45_000 },
  );
  const text = await cluster.stadion(`why ${segfault.gameServerName}`);
  expect(text).toContain("The game crashed during a match (exit code 139, SIGSEGV)");
  expect(text).toContain("about to segfault");
  expect(text).not.toContain("\x1b");
  const { items } = JSON.parse(await cluster.stadion("get gameserverrecords -o json"));
  const names: string[] = items.map(({ metadata }: { metadata: { name: string } }) => metadata.name);
  expect(await cluster.stadion(`why ${names.find((name) => name.startsWith(segfault.gameServerName))}`)).toContain(
    "SIGSEGV",
  );
  expect(await cluster.tryStadion("why nobody")).toMatchObject({
    err: expect.stringContaining("found no game server"),
  });
}, 120_000);
