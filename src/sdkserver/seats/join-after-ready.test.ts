/** A `JoinMatch` that is stored just after the game has called `Ready()`. */
import { describe, expect, test } from "vitest";
import { applyJoin } from "#rules/allocation/join-match.ts";
import { JOINED_ALLOCATION_ANNOTATION } from "#rules/match/keys.ts";
import { openLobby } from "../testing/lobby-fixture.ts";

/** A match whose game has called `Ready()`. */
async function leaving(how: "unwritten" | "postponed") {
  const lobby = await openLobby();
  const { sdk, api, clock, stored, call, allocate } = lobby;
  let now = 1000;
  allocate(how === "postponed" ? { addValues: ["late"], holdSeconds: 5 } : {});
  await clock.advance(1000);
  if (how === "unwritten") api.faults.push("unreachable");
  await call(sdk.session.ready());
  expect(sdk.state).toBe("Allocated");
  const joined = (player: string) =>
    applyJoin(stored(), { players: [player], list: "players", holdSeconds: 30 }, ++now).gameServer;
  const stateAfter = async (ms: number) => clock.advance(ms).then(() => sdk.state);
  return { ...lobby, joined, join: (player: string) => api.create(joined(player)), stateAfter };
}

describe.for(["unwritten", "postponed"] as const)("a Ready() that is %s", (how) => {
  test("takes effect once the seats of the joins have expired", async () => {
    const { join, stateAfter } = await leaving(how);
    join("ana");
    expect(await stateAfter(20_000)).toBe("Allocated");
    join("ben");
    expect([await stateAfter(29_000), await stateAfter(3000)]).toEqual(["Allocated", "RequestReady"]);
  });

  test("still does after a restart of the SDK server", async () => {
    const { sdk, join, stateAfter } = await leaving(how);
    sdk.kill();
    join("ana");
    sdk.restart();
    expect([await stateAfter(29_000), await stateAfter(3000)]).toEqual(["Allocated", "RequestReady"]);
  });

  test("is dropped if the player arrives", async () => {
    const { join, append, stateAfter } = await leaving(how);
    join("ana");
    expect([await append("ana"), await stateAfter(60_000)]).toEqual(["ok", "Allocated"]);
  });

  test("is dropped by an allocation, even between two joins", async () => {
    const { api, allocate, join, stateAfter } = await leaving(how);
    api.live = false;
    join("ana");
    allocate({}, {}, 5000);
    join("ana");
    api.live = true;
    api.show();
    expect(await stateAfter(60_000)).toBe("Allocated");
  });

  test("is dropped by a join of an earlier release, which cannot be told from an allocation", async () => {
    const { api, joined, stateAfter } = await leaving(how);
    const server = joined("ana");
    const { [JOINED_ALLOCATION_ANNOTATION]: _, ...annotations } = server.metadata.annotations ?? {};
    api.create({ ...server, metadata: { ...server.metadata, annotations } });
    expect(await stateAfter(60_000)).toBe("Allocated");
  });
});
