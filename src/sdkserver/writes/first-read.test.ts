/** Calls that wait for a restarted SDK server to load its GameServer, which has been allocated meanwhile. */
import { describe, expect, test } from "vitest";
import type { GameServerAllocationSpec } from "#api/allocation/gameserverallocation.ts";
import { heldValues, seatHolds } from "#rules/match/seats.ts";
import { type CounterRequest, decideCounter } from "../counts/decide-counter.ts";
import { decideList, decideRemoval } from "../counts/decide-list.ts";
import { ReusingServer } from "../testing/runs-fixture.ts";

const { signal } = new AbortController();

const join = (player: string, holdSeconds?: number): GameServerAllocationSpec => ({
  counters: { score: { action: "Increment", amount: 1n } },
  lists: { players: { addValues: [player], holdSeconds } },
});

class Game extends ReusingServer {
  count(fields: Partial<CounterRequest>) {
    return this.runs.session.count(signal, (seen) => decideCounter(seen, { name: "score", countDiff: 0n, ...fields }));
  }

  update(fields: { capacity?: bigint; values?: string[] }) {
    const list = { name: "players", capacity: 0n, values: [], ...fields };
    return this.runs.session.count(signal, (seen) => decideList(seen, { list, mask: Object.keys(fields) }));
  }

  remove(value: string) {
    return this.runs.session.count(signal, (seen) => decideRemoval(seen, "players", value));
  }

  async reset(): Promise<void> {
    await this.count({ count: 0n });
    await this.update({ values: [] });
  }

  /** Restarts the SDK server during an outage, in which the game makes its calls and `request` is allocated. */
  async outage(calls: () => Promise<unknown>, request?: GameServerAllocationSpec, isCallFirst = true): Promise<void> {
    await this.pass();
    this.api.hide();
    this.crash();
    if (request && !isCallFirst) this.allocate(request);
    const made = calls();
    await this.pass();
    if (request && isCallFirst) this.allocate(request);
    this.api.live = true;
    this.api.show();
    await this.until(made);
  }

  async values(): Promise<string> {
    await this.pass();
    const { counters, lists } = this.stored.status ?? {};
    const held = heldValues(seatHolds(this.stored), "players");
    const players = lists?.players?.values?.map((value) => (held.includes(value) ? `${value}?` : value));
    return `${counters?.score?.count} of ${counters?.score?.capacity}, [${players}] of ${lists?.players?.capacity}`;
  }
}

async function readyGame(): Promise<Game> {
  const game = new Game();
  await game.ready();
  return game;
}

const codeOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => "ok",
    ({ code }) => code,
  );

describe("an idle game", () => {
  test("is refused a reset if its own values cannot be told from the allocation's", async () => {
    const game = await readyGame();
    await game.until(Promise.all([game.count({ count: 3n }), game.update({ values: ["old"] })]));
    let codes: string[] = [];
    await game.outage(
      async () => {
        codes = await Promise.all([game.count({ count: 0n }), game.update({ values: [] })].map(codeOf));
      },
      join("ana", 30),
    );
    expect([codes, await game.values()]).toEqual([["Unavailable", "Unavailable"], "4 of 100, [old,ana?] of 4"]);
    await game.until(Promise.all([game.count({ count: 1n }), game.update({ values: [] })]));
    expect(await game.values()).toBe("1 of 100, [ana?] of 4");
  });

  test("is not refused once it has restored the template's values", async () => {
    const game = await readyGame();
    await game.until(game.count({ count: 3n }));
    await game.pass();
    await game.until(game.reset());
    await game.outage(() => game.reset(), join("ana"));
    expect(await game.values()).toBe("1 of 100, [ana] of 4");
  });

  test.each([
    [true, undefined, "1 of 100, [ana] of 4"],
    [false, undefined, "1 of 100, [ana] of 4"],
    [true, 30, "1 of 100, [ana?] of 4"],
  ])("keeps the allocation's values when it resets (call first: %s, hold: %s)", async (isCallFirst, hold, left) => {
    const game = await readyGame();
    await game.outage(() => game.reset(), join("ana", hold), isCallFirst);
    expect(await game.values()).toBe(left);
  });

  test("keeps them when it deletes whatever it reads", async () => {
    const game = await readyGame();
    const clear = async () => {
      const { status } = await game.runs.session.readCounts(signal);
      await game.count({ countDiff: -(status?.counters?.score?.count ?? 0n) });
      for (const value of status?.lists?.players?.values ?? []) await game.remove(value);
    };
    await game.outage(clear, join("ana", 30));
    expect(await game.values()).toBe("1 of 100, [ana?] of 4");
  });

  test("keeps them beyond a capacity that it has lowered", async () => {
    const game = await readyGame();
    await game.outage(
      () => Promise.all([game.count({ capacity: 0n }), game.update({ capacity: 0n })]),
      join("ana", 30),
    );
    expect(await game.values()).toBe("1 of 0, [ana?] of 0");
  });

  test("keeps the allocation's capacities", async () => {
    const game = await readyGame();
    const request = { counters: { score: { capacity: 8n } }, lists: { players: { capacity: 8n } } };
    await game.outage(() => Promise.all([game.count({ capacity: 2n }), game.update({ capacity: 2n })]), request);
    expect(await game.values()).toBe("0 of 8, [] of 8");
  });

  test("can replace its own values that only the journal has", async () => {
    const game = await readyGame();
    game.api.faults.push(...Array(3).fill("unreachable"));
    await game.until(game.update({ values: ["easy"] }));
    await game.outage(() => game.update({ values: ["hard"] }), join("ana"));
    await game.pass(10_000);
    expect(await game.values()).toBe("1 of 100, [ana,hard] of 4");
  });

  test("can reset its values as soon as it has ended the match", async () => {
    const game = await readyGame();
    await game.outage(() => game.runs.session.readCounts(signal), join("ana"));
    await game.until(game.runs.session.ready().then(() => game.reset()));
    expect(await game.values()).toBe("0 of 100, [] of 4");
  });

  test("can overwrite the allocation's values a moment later", async () => {
    const game = await readyGame();
    await game.outage(() => game.reset(), join("ana"));
    await game.pass(300);
    await game.until(game.reset());
    expect(await game.values()).toBe("0 of 100, [] of 4");
  });
});

describe("a game in a match", () => {
  async function playing(): Promise<Game> {
    const game = await readyGame();
    game.allocate(join("ana"));
    game.allocate(join("bo"));
    return game;
  }

  test("can reset its values if no allocation came", async () => {
    const game = await playing();
    await game.outage(() => game.reset());
    expect(await game.values()).toBe("0 of 100, [] of 4");
  });

  test("can reset its values if the journal is lost", async () => {
    const game = await playing();
    const crash = game.crash.bind(game);
    game.crash = () => crash({ id: "2-new", serial: 0, changes: [] });
    await game.outage(() => game.reset());
    expect(await game.values()).toBe("0 of 100, [] of 4");
  });

  test("can count a player out while another joins, even after a read", async () => {
    const game = await playing();
    const leave = async () => {
      await game.runs.session.readCounts(signal);
      await game.count({ countDiff: -1n });
      await game.remove("ana");
    };
    await game.outage(leave, join("cy", 30));
    expect(await game.values()).toBe("2 of 100, [bo,cy?] of 4");
  });

  test("keeps a new player's seat when it sets the values that it knows", async () => {
    const game = await playing();
    await game.outage(() => game.update({ values: ["ana", "bo"] }), join("cy", 30));
    expect(await game.values()).toBe("3 of 100, [ana,bo,cy?] of 4");
  });

  test.for<[string, (game: Game) => Promise<unknown>, string]>([
    ["a lower count", (game) => game.count({ count: 1n }), "1 of 100, [ana,bo,cy?] of 4"],
    ["a shorter list", (game) => game.update({ values: ["bo"] }), "3 of 100, [bo,cy?] of 4"],
    ["closing its list", (game) => game.update({ capacity: 0n }), "3 of 100, [] of 0"],
  ])("is refused %s if a player has joined meanwhile, and can repeat the call", async ([, call, repeated]) => {
    const game = await playing();
    let code = "";
    await game.outage(async () => (code = await codeOf(call(game))), join("cy", 30));
    expect([code, await game.values()]).toEqual(["Unavailable", "3 of 100, [ana,bo,cy?] of 4"]);
    await game.until(call(game));
    expect(await game.values()).toBe(repeated);
  });
});
