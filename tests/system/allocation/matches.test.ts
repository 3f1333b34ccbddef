/**
 * The match service with real games, through the CLI, REST and `start()`.
 * @module-tag slow
 * @module-tag full
 */
import { join } from "node:path";
import { expect, test } from "vitest";
import { readEndpoints } from "#local/service-endpoints.ts";
import { postAllocation } from "#tests/process-harness/allocator-clients.ts";
import { ROOT, useCluster } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";

const { start }: typeof import("../../../src/index.ts") = await import(join(ROOT, "dist", "index.mjs"));
const cluster = useCluster("--no-quick-start");

/** It loads once it is allocated, unless its match ID is `hangs`. It takes a moment to save after SIGTERM. */
const GAME = `
const sdk = (path, method, body) => fetch("http://localhost:" + process.env.AGONES_SDK_HTTP_PORT + path, { method, body });
process.on("SIGTERM", () => setTimeout(() => { console.log("saved"); process.exit(0); }, 300));
sdk("/ready", "POST", "{}");
const timer = setInterval(async () => {
  const { status, object_meta } = await (await sdk("/gameserver", "GET")).json();
  if (status.state !== "Allocated" || object_meta.labels.match === "hangs") return;
  clearInterval(timer);
  await sdk("/metadata/annotation", "PUT", JSON.stringify({ key: "loaded", value: "true" }));
}, 200);
setInterval(() => {}, 1000);`;

const FLEET = {
  apiVersion: "agones.dev/v1",
  kind: "Fleet",
  metadata: { name: "arena" },
  spec: {
    replicas: 2,
    template: {
      spec: {
        ports: [{ name: "play", containerPort: 7654 }],
        health: { disabled: true },
        counters: { rooms: { count: 1, capacity: 4 } },
        lists: { players: { capacity: 3 } },
        template: { spec: { containers: [{ name: "game", image: "node", args: ["-e", GAME] }] } },
      },
    },
  },
};

test("the CLI waits for a load, finds and ends the match, and why names the caller", async () => {
  await cluster.stadion(["images", "add", "node", "--", process.execPath]);
  await cluster.stadion("apply -f -", { input: JSON.stringify(FLEET) });
  await cluster.servers("arena", 2);
  const { status } = JSON.parse(
    await cluster.stadion("allocate arena --match-id m-1 --load 20s --claim-timeout 60s -o json"),
  );
  const server = status.gameServerName;
  expect(status.loaded).toBe(true);
  expect(await cluster.stadion("match join m-1 --seat ana --seat ben --hold 60s")).toContain(server);
  await expect(cluster.stadion("match join m-1 --seat cy --seat di")).rejects.toThrow("2 of 3 seats");
  await expect(cluster.stadion("match join m-1")).rejects.toThrow("--seat");
  expect(await cluster.stadion("match list --free-seats 1")).toContain(server);
  expect(await cluster.stadion("match list --free-seats 2")).not.toContain(server);
  expect(await cluster.stadion("match list --fleet arena")).toContain(server);
  expect(await cluster.stadion("match list --fleet other")).not.toContain(server);
  expect(await cluster.stadion("match confirm m-1")).toContain(`${server} is confirmed`);
  expect(await cluster.stadion("match list arena")).toMatch(
    new RegExp(`m-1 +Running +arena +${server} +\\S+ +play:\\d+`),
  );

  const port = Number(new URL((await readEndpoints(cluster.dataDir))?.allocatorUrl ?? "").port);
  const ended = await postAllocation(port, { namespace: "default", matchId: "m-1" }, { path: "/matches/end" });
  expect(ended.body).toEqual({
    result: "Ended",
    gameServerName: server,
    endReason: "",
    generation: 0,
    unreachable: [],
  });
  expect(await cluster.stadion("match get m-1 --fleet arena")).toMatch(/Ended .* MatchEnded by anonymous/);
  expect(await cluster.stadion("match end m-1")).toContain("had already ended");
  await expect(cluster.stadion("match end typo")).rejects.toThrow("nothing was ended");
  await eventually(async () => expect(await cluster.stadion(`logs ${server}`)).toContain("saved"));
  await eventually(async () =>
    expect(await cluster.stadion(`why ${server}`)).toContain("The match was ended by anonymous"),
  );

  await cluster.servers("arena", 2);
  await expect(cluster.stadion("allocate arena --match-id hangs --load 1s")).rejects.toThrow(
    "no server loaded within 1s",
  );
  await eventually(async () => expect(await cluster.stadion("why -l match=hangs")).toContain("did not load"));
});

test("match wait prints the end, and exits with 0 only for a completed match", async () => {
  await cluster.servers("arena", 2);
  const allocate = async (id: string) =>
    JSON.parse(await cluster.stadion(`allocate arena --match-id ${id} --wait 30s -o json`)).status.gameServerName;
  const [, cut] = [await allocate("played"), await allocate("cut")];
  await expect(cluster.stadion("match wait played --timeout 1s")).rejects.toThrow("has not ended in time");
  await expect(cluster.stadion("match wait typo")).rejects.toThrow("is not running");
  const waiting = cluster.stadion("match wait played");
  await cluster.stadion("match end played");
  expect(await waiting).toMatch(/played +Ended .* Completed +MatchEnded by/);
  await cluster.stadion(`delete pod ${cut}`);
  await expect(cluster.stadion("match wait cut")).rejects.toThrow();
  expect(await cluster.stadion("match get cut")).toMatch(/Disrupted .*PodDeleted/);
});

test("start() gives each end until the backend closes its match", async () => {
  await using local = await start({ images: { node: [process.execPath] } });
  await local.apply(FLEET);
  await local.waitForFleet("arena");
  const played = await local.allocate({ fleet: "arena", matchId: "played" });
  const cut = await local.allocate({ fleet: "arena", matchId: "cut" });
  const open = new Map([
    ["played", played],
    ["cut", JSON.parse(JSON.stringify(cut))],
    ["forgotten", { gameServerName: "gone", matchUid: "0a1b/7", matchId: "forgotten" }],
    ["garbled", { gameServerName: played.gameServerName, matchUid: "?", matchId: "garbled" }],
    ["plain", { gameServerName: "plain" }],
  ]);
  await local.endMatch({ matchId: "played" });
  await local.delete("pod", cut.gameServerName);
  const [heard, unchecked] = [[] as string[], new Set<unknown>()];
  const onError = (_: Error, about: { gameServerName?: string }) => void unchecked.add(about.gameServerName);
  for await (const { matchId, outcome } of local.endedMatches(async () => open.values(), { onError })) {
    if (heard.includes(`${matchId} ${outcome}`)) open.delete(matchId);
    heard.push(`${matchId} ${outcome}`);
    if (open.size === 2) break;
  }
  expect(heard.toSorted()).toEqual(
    ["cut Disrupted", "forgotten Unknown", "played Completed"].flatMap((end) => [end, end]),
  );
  expect(unchecked).toEqual(new Set(["plain", played.gameServerName]));

  const signal = AbortSignal.timeout(100);
  await expect(Array.fromAsync(local.endedMatches(() => [], { signal }))).rejects.toMatchObject({
    name: "TimeoutError",
  });
  const untilStop = Array.fromAsync(local.endedMatches(() => []));
  await local.stop();
  expect(await untilStop).toEqual([]);
});

test("start() has the same calls", async () => {
  await using local = await start({ images: { node: [process.execPath] } });
  await local.apply(FLEET);
  await local.waitForFleet("arena");
  const match = { fleet: "arena", matchId: "party of ana & ben" };
  const result = await local.allocate({ ...match, loadSeconds: 20, claimTimeoutSeconds: 60 });
  const { gameServerName, loaded } = result;
  expect([loaded, await local.confirm(match)]).toEqual([true, { gameServerName }]);
  const found = await local.getMatch(match);
  expect(found).toMatchObject({ ...match, state: "Running", counters: { rooms: { count: 1, capacity: 4 } } });
  expect(await Array.fromAsync(local.listMatches({ fleet: "arena" }))).toMatchObject([{ matchUid: found.matchUid }]);
  for (const [at, name] of [match, result, found].entries())
    expect(await local.joinMatch(name, { players: [`${at}`] })).toMatchObject({
      lists: { players: { count: at + 1 } },
    });
  await expect(local.joinMatch(match, { players: ["late"] })).rejects.toMatchObject({ reason: "MATCH_FULL" });
  await expect(local.joinMatch(match, { players: [] })).rejects.toMatchObject({ code: "Usage" });
  expect(await Array.fromAsync(local.listMatches({ freeSeats: 1 }))).toEqual([]);
  expect(await local.endMatch(match)).toEqual({ result: "Ended", gameServerName });
  await expect(local.confirm(match)).rejects.toMatchObject({ code: "Refused", reason: "SERVER_ENDED" });
  await expect(local.getMatch({ matchId: "typo" })).rejects.toMatchObject({ reason: "MATCH_NOT_FOUND" });
  await expect(local.endMatch({ match: "typo" } as never)).rejects.toMatchObject({ code: "Usage" });
});
