/**
 * `stadion check` on a local cluster. tests/kubernetes/pods/nodes-check has the faults that need real nodes.
 * @module-tag slow
 * @module-tag full
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { beforeAll, describe, expect, test } from "vitest";
import { readCheck } from "#tests/cli-harness/check-report.ts";
import { askUdp } from "#tests/process-harness/ask.ts";
import { useCluster } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";

const cluster = useCluster("--allocator-tokens");
const QUICK = "check -o json --servers 1 --rate 20";
const objects = (): Promise<string> => cluster.stadion("get fleets -o name");

beforeAll(async () => {
  await cluster.stadion("delete fleet simple-game-server");
  await eventually(async () => expect(await cluster.gameServers()).toEqual([]));
});

async function check(flags = "") {
  const { code, out, err } = await cluster.tryStadion(`${QUICK} ${flags}`.trim());
  expect(out, err).not.toBe("");
  return { code, ...readCheck(out) };
}

async function withToken(token: string): Promise<string> {
  writeFileSync(join(cluster.home, "token"), token);
  const [url] = /(?<=Allocator +)http:\S+/.exec(await cluster.stadion("status")) ?? [];
  return `--allocator ${url} --token-file ${join(cluster.home, "token")}`;
}

test("passes with the allocator service, reuse and launch, and leaves nothing behind", async () => {
  const flags = await withToken(await cluster.stadion("token create check -n default"));
  const { code, findings, results, report } = await check(`--reuse --launch ${flags}`);
  expect({ code, findings }).toEqual({ code: 0, findings: [] });
  expect(Object.keys(results).filter((name) => results[name] !== "Passed")).toEqual(["address"]);
  expect(report.matches.finished).toBe(report.matches.requested);
  expect(await objects()).toBe("");
  expect(await cluster.gameServers()).toEqual([]);
});

describe("beside other callers and faults", { tags: "slow", timeout: 120_000 }, () => {
  test("a sample covers the one node", async () => {
    const report = { sampled: true, coverage: [{ nodes: 1, checked: 1, result: "Passed" }] };
    expect(await check("--sample")).toMatchObject({ code: 0, report });
  });

  test("no other request gets its servers, and no stranger commands its game", async () => {
    await using running = cluster.startStadion("check -o json --for 10m --servers 4 --rate 0.5");
    await running.prints(/Playing matches/);
    const { status } = await eventually(async () => {
      const ready = (await cluster.gameServers()).filter((server) => server.status?.state === "Ready");
      expect(ready.length).toBeGreaterThan(1);
      return ready[0] ?? expect.unreachable();
    });
    expect(await cluster.tryStadion("allocate -l !absent --dry-run")).toMatchObject({ code: 4 });
    const game = { address: status?.address ?? "", port: status?.ports?.[0]?.port ?? 0 };
    await Promise.all(["CRASH", "EXIT", "key END match-2"].map((text) => expect(askUdp(game, text)).rejects.toThrow()));
    running.ctrlC();
    const { code, out } = await running.ended;
    expect({ code, ...readCheck(out) }).toMatchObject({
      code: 130,
      findings: [],
      results: { leaks: "NotChecked", cleanup: "Passed" },
    });
    expect(await cluster.gameServers()).toEqual([]);
  });

  test("reports a match whose game dies, which status does not count", async () => {
    await using running = cluster.startStadion("check -o json --for 10m --servers 1");
    await running.prints(/Playing matches/);
    const killed = new Set<string | undefined>();
    await eventually(
      async () => {
        for (const { metadata, status } of await cluster.gameServers())
          if (status?.state === "Allocated" && !killed.has(metadata.name)) {
            killed.add(metadata.name);
            process.kill(await cluster.pid(metadata.name), "SIGKILL");
          }
        expect(running.err).toContain("matches: ServerLost");
      },
      { within: 90_000, every: 500 },
    );
    const { allocations } = JSON.parse(await cluster.stadion("status -o json"));
    expect(allocations).toMatchObject({ state: "Idle", failedMatches: 0, causes: [] });
    running.ctrlC();
    const { findings, report } = readCheck((await running.ended).out);
    expect(report.result).toBe("Failed");
    for (const { server } of findings) expect(killed).toContain(server);
  });

  test("sees a fault that takes several seconds to end a match", async () => {
    await using running = cluster.startStadion("check -o json --for 15s --servers 2 --rate 0.3");
    await running.prints(/Playing matches/);
    const name = await eventually(async () => {
      const servers = await cluster.gameServers();
      const server = servers.find(({ metadata, status }) => metadata.ownerReferences && status?.state === "Allocated");
      return server?.metadata.name ?? expect.unreachable();
    });
    await sleep(4000);
    await cluster.stadion(`delete gameserver ${name} --yes`);
    expect(readCheck((await running.ended).out).findings).toMatchObject([{ reason: "ServerLost", server: name }]);
  });

  test("removes the fleet of a check that was killed, but not that of one that runs", async () => {
    await using living = cluster.startStadion("check --for 10m --servers 1");
    await living.prints(/Playing matches/);
    const before = await objects();
    await using killed = cluster.startStadion("check --for 10m --servers 1");
    await killed.prints(/Playing matches/);
    process.kill(-killed.pid, "SIGKILL");
    await killed.ended;
    expect(await check()).toMatchObject({ code: 0 });
    expect(await objects()).toBe(before);
    living.ctrlC();
    await living.ended;
  });

  test("names a wrong token, which status does not count, and makes the other checks without it", async () => {
    const { code, findings, results } = await check(await withToken(await cluster.stadion("token create eu -n eu")));
    expect(findings).toMatchObject([{ check: "allocator-service", reason: "CredentialsRejected" }]);
    expect({ code, ...results }).toMatchObject({ code: 1, leaks: "Passed" });
    // Calls are reported in order, so a player's shows that the rejection would have arrived.
    await cluster.tryStadion("allocate -l absent");
    await eventually(async () => {
      const { allocations } = JSON.parse(await cluster.stadion("status -o json"));
      expect(allocations).toMatchObject({ refused: 1, causes: [{ reason: "NoMatchingServer" }] });
    });
  });

  test("a game that exits fails the start, and nothing that depends on it passes", async () => {
    await cluster.stadion("images add example.com/old -- false");
    const { code, findings, results } = await check("--image example.com/old");
    expect({ code, findings }).toMatchObject({ code: 1, findings: [{ check: "start", reason: "GameFailed" }] });
    expect(Object.keys(results).filter((name) => results[name] === "Passed")).toEqual(["cleanup"]);
  });
});
