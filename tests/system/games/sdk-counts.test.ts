/**
 * Counters, lists and players of a game that uses the published SDK, as fleets, matchmakers and the game see them.
 * @module-tag slow
 * @module-tag full
 */

import { expect, it } from "vitest";
import { type PublishedSdk, playerTracking, publishedSdk } from "#sdkserver/testing/published-sdk.ts";
import { useCluster } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { fleet, gameServer } from "#tests/process-harness/manifests.ts";
import { killAll, readProcess } from "#tests/process-harness/processes.ts";

// The types that the package publishes lack the calls for counters and lists.
interface Beta {
  getCounterCount(key: string): Promise<number>;
  incrementCounter(key: string, amount: number): Promise<void>;
  decrementCounter(key: string, amount: number): Promise<void>;
  getListValues(key: string): Promise<string[]>;
  appendListValue(key: string, value: string): Promise<void>;
  deleteListValue(key: string, value: string): Promise<void>;
  setListCapacity(key: string, capacity: number): Promise<void>;
}
type Sdk = PublishedSdk & { readonly beta: Beta };

const GATES = ["--feature-gates", "PlayerTracking=true"];
const cluster = useCluster("--no-quick-start", ...GATES);
const counts = {
  counters: { rooms: { count: 1, capacity: 10 } },
  lists: { players: { capacity: 5, values: ["first"] } },
};

const portOf = async (name: string | undefined) =>
  readProcess(await eventually(() => cluster.pid(name)))?.environment.AGONES_SDK_GRPC_PORT;

async function sdkOf(name: string | undefined): Promise<Sdk> {
  const sdk = publishedSdk(await portOf(name)) as Sdk;
  await sdk.connect();
  return sdk;
}

/** The GameServer versions that the game has received, newest last. */
function watch(sdk: Sdk): readonly string[] {
  const seen: string[] = [];
  sdk.watchGameServer(
    ({ status }) => {
      const { state, countersMap, listsMap } = status as unknown as {
        state: string;
        countersMap: [string, { count: number }][];
        listsMap: [string, { valuesList: string[] }][];
      };
      seen.push(`${state} ${countersMap[0]?.[1].count} ${listsMap[0]?.[1].valuesList}`);
    },
    () => {},
  );
  return seen;
}

it("a game's counts are summed in its fleet, and its watch shows an allocation's changes", async () => {
  await cluster.stadion("apply -f -", { input: fleet("lobby", { replicas: 2, ...counts }) });
  const [server] = await cluster.servers("lobby", 2);
  const name = server?.metadata.name ?? "";
  const sdk = await sdkOf(name);
  const seen = watch(sdk);
  await eventually(() => expect(seen).toEqual(["Ready 1 first"]));

  await sdk.beta.incrementCounter("rooms", 4);
  await sdk.beta.appendListValue("players", "second");
  expect(await sdk.beta.getCounterCount("rooms")).toBe(5);
  expect(await sdk.beta.getListValues("players")).toEqual(["first", "second"]);
  await eventually(async () =>
    expect((await cluster.fleet("lobby")).status).toMatchObject({
      counters: { rooms: { count: 6, capacity: 20, allocatedCount: 0 } },
      lists: { players: { count: 3, capacity: 10 } },
    }),
  );

  const { code, body } = await cluster.ask({
    method: "POST",
    path: "/apis/allocation.agones.dev/v1/namespaces/default/gameserverallocations",
    body: {
      apiVersion: "allocation.agones.dev/v1",
      kind: "GameServerAllocation",
      spec: {
        selectors: [{ matchLabels: { "agones.dev/fleet": "lobby" }, counters: { rooms: { minCount: 5 } } }],
        counters: { rooms: { action: "Increment", amount: 2 } },
        lists: { players: { addValues: ["third"], deleteValues: ["first"] } },
      },
    },
  });
  expect({ code, body }).toMatchObject({
    code: 201,
    body: {
      status: {
        state: "Allocated",
        gameServerName: name,
        counters: { rooms: { count: 7 } },
        lists: { players: { values: ["second", "third"] } },
      },
    },
  });
  await eventually(() => expect(seen.at(-1)).toBe("Allocated 7 second,third"));
  expect(await sdk.beta.getCounterCount("rooms")).toBe(7);

  await Promise.all(Array.from({ length: 3 }, () => sdk.beta.incrementCounter("rooms", 1)));
  await sdk.beta.setListCapacity("players", 1);
  await eventually(() => expect(seen.at(-1)).toBe("Allocated 10 second"));
  await expect(sdk.beta.incrementCounter("rooms", 1)).rejects.toMatchObject({
    code: 2,
    details: "out of range. Count must be within range [0,Capacity]. Found Count: 11, Capacity: 10",
  });
  await eventually(async () =>
    expect((await cluster.fleet("lobby")).status?.counters).toMatchObject({ rooms: { count: 11, allocatedCount: 10 } }),
  );
  await eventually(async () =>
    expect(await cluster.stadion("get events")).toContain("Counter rooms updated to Count:5 Capacity:10"),
  );
  sdk.close();
  await cluster.stadion("delete fleet lobby");
});

it("player connects and disconnects respect the capacity and appear in status.players", { tags: "slow" }, async () => {
  await cluster.stadion("apply -f -", { input: gameServer("tracked") });
  await cluster.server("tracked");
  const sdk = await sdkOf("tracked");
  const alpha = playerTracking(await portOf("tracked"));
  expect(await alpha.getPlayerCapacity()).toBe(0);
  await expect(alpha.playerConnect("early")).rejects.toMatchObject({
    code: 2,
    details: "players are already at capacity",
  });
  await alpha.setPlayerCapacity(2);
  expect(await alpha.playerConnect("one")).toBe(true);
  expect(await alpha.playerConnect("two")).toBe(true);
  expect(await alpha.playerDisconnect("one")).toBe(true);
  expect(await alpha.getConnectedPlayers()).toEqual(["two"]);
  await eventually(async () =>
    expect((await cluster.server("tracked")).status?.players).toEqual({ count: 1, capacity: 2, ids: ["two"] }),
  );
  sdk.close();
  await cluster.stadion("delete gameserver tracked");
});

it("counter and list changes made while the control plane is down are applied once, even if the node agent dies too", {
  tags: "slow",
}, async () => {
  await cluster.stop();
  await cluster.start("--keep-servers", ...GATES);
  await cluster.stadion("apply -f -", { input: gameServer("faithful", counts) });
  await cluster.server("faithful");
  const sdk = await sdkOf("faithful");
  killAll([cluster.supervisor, cluster.part("control-plane")]);
  await cluster.supervisor.ended;
  for (let n = 0; n < 5; n++) await sdk.beta.incrementCounter("rooms", 1);
  await sdk.beta.decrementCounter("rooms", 2);
  await sdk.beta.appendListValue("players", "second");
  await sdk.beta.deleteListValue("players", "first");
  expect(await sdk.beta.getCounterCount("rooms")).toBe(4);
  killAll([cluster.part("node-agent")]);
  sdk.close();

  await cluster.start(...GATES);
  await eventually(async () =>
    expect((await cluster.server("faithful")).status).toMatchObject({
      counters: { rooms: { count: 4, capacity: 10 } },
      lists: { players: { capacity: 5, values: ["second"] } },
    }),
  );
  const again = await sdkOf("faithful");
  expect(await again.beta.getCounterCount("rooms")).toBe(4);
  await again.beta.incrementCounter("rooms", 1);
  await eventually(async () =>
    expect((await cluster.server("faithful")).status?.counters).toEqual({ rooms: { count: 5, capacity: 10 } }),
  );
  again.close();
  await cluster.stadion("delete gameserver faithful");
});

it("seats keep a party whole, and only the unconfirmed ones expire, also after a crash of the SDK server", async () => {
  await cluster.stadion("apply -f -", { input: fleet("seated", { lists: { players: { capacity: 4 } } }) });
  const name = (await cluster.servers("seated", 1))[0]?.metadata.name;
  const describe = () => cluster.stadion(`describe gs ${name}`);
  const sdk = await sdkOf(name);
  await cluster.stadion("allocate seated --seat ana --seat ben --seat cy --hold 1h");
  expect(await cluster.tryStadion("allocate seated --backfill --seat di --seat ed")).toMatchObject({ code: 4 });
  await cluster.stadion("allocate seated --backfill --seat di --hold 1h");
  await sdk.beta.appendListValue("players", "ana");
  await expect(sdk.beta.appendListValue("players", "ana")).rejects.toThrow("out of range");
  await sdk.beta.deleteListValue("players", "di");
  await eventually(async () => expect(await describe()).toMatch(/Seats:\n.*\n +players +1 +2 +1 +ben, cy\n/));

  // The SDK server's clock is real, so no step may need this hold to last. It covers a confirmed seat too, which must outlive it.
  await cluster.stadion("allocate seated --backfill --seat ana --seat ed --hold 2s");
  await sdk.beta.appendListValue("players", "ben");
  sdk.close();
  process.kill(cluster.part("node-agent").pid, "SIGKILL");
  await eventually(async () => {
    const description = await describe();
    expect(description).toMatch(/Seats:\n.*\n +players +2 +1 +1 +cy\n +Expired: 1\n/);
    expect(description).not.toContain("SeatsKept");
  });
  expect((await cluster.server(name ?? "", "Allocated")).status?.lists?.players?.values).toEqual(["ana", "ben", "cy"]);
});
