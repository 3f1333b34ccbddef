/** etcd is restored from a snapshot that was taken before a reset. */
import { describe, expect, test } from "vitest";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { runOf } from "#rules/gameserver/reuse.ts";
import { ReusingServer, TEMPLATE_LABELS } from "../testing/runs-fixture.ts";

const signal = new AbortController().signal;
const matchOf = (id: string) => ({
  metadata: { labels: { map: id, [id]: "true" }, annotations: { [id]: "password" } },
});

const STEPS = {
  Scheduled: async () => {},
  Ready: (server) => server.ready(),
  Allocated: async (server, run) => server.allocate(matchOf(`match-${run}`)),
  stopping: (server) => server.until(server.runs.session.shutdown()),
} satisfies Record<string, (server: ReusingServer, run: number) => Promise<void>>;

type Step = keyof typeof STEPS;
const ORDER = Object.keys(STEPS) as Step[];

/** Takes the snapshot in the first run, and plays on until a step of the third. */
async function played(snapshotAt: Step, until: Step) {
  const server = new ReusingServer();
  let snapshot: GameServer | undefined;
  for (let run = 1; ; run++) {
    for (const step of ORDER) {
      await STEPS[step](server, run);
      await server.pass();
      if (run === 1 && step === snapshotAt) snapshot = server.stored;
      if (run === 3 && step === until) return { server, snapshot: snapshot as GameServer };
    }
    await server.report({ run, exitCode: 0 });
  }
}

const labelled = ({ metadata }: GameServer) => ({ metadata: { labels: { ...metadata.labels, team: "ops" } } });

describe.each(ORDER.slice(0, 3))("with a snapshot of the first run while %s", (snapshotAt) => {
  describe.each([false, true])("and a write after the restore: %s", (isWritten) => {
    test.each(ORDER)("the third run is written back while %s, and nothing of the first returns", async (until) => {
      const { server, snapshot } = await played(snapshotAt, until);
      const before = server.stored;
      server.api.restore(snapshot, isWritten ? labelled(snapshot) : undefined);
      await server.pass();
      expect([runOf(server.stored), server.stored.status]).toEqual([runOf(before), before.status]);
      expect(server.stored.metadata.labels).toEqual({ ...before.metadata.labels, ...(isWritten && { team: "ops" }) });
      expect(server.stored.metadata.annotations).not.toHaveProperty("match-1");

      for (const step of ORDER.slice(ORDER.indexOf(until) + 1)) await STEPS[step](server, 3);
      expect(await server.report({ run: 3, exitCode: 0 })).toBe("start");
      expect(runOf(server.stored)).toBe(4);
      expect(server.stored.metadata.labels).toEqual({ ...TEMPLATE_LABELS, ...(isWritten && { team: "ops" }) });
    });
  });
});

test.each<[string, Step, (server: ReusingServer, snapshot: GameServer) => void]>([
  [
    "it was allocated first",
    "Ready",
    (server, snapshot) => {
      server.api.live = false;
      server.api.restore(snapshot);
      server.allocate();
      server.api.live = true;
      server.api.relist();
    },
  ],
  [
    "its SDK server restarted too",
    "Allocated",
    (server, snapshot) => {
      server.api.live = false;
      server.api.restore(snapshot);
      server.api.hide();
      server.crash();
      server.api.live = true;
      server.api.relist();
    },
  ],
])("a server that stays rolled back because %s ends after its match", async (_, at, restore) => {
  const { server, snapshot } = await played(at, at);
  restore(server, snapshot);
  await server.pass();
  expect(await server.runs.session.read(signal)).toMatchObject({ status: { state: "Allocated" } });
  await server.until(server.runs.session.shutdown());
  await server.pass();
  expect(server.stored.status?.state).toBe("Shutdown");
});

test("a match on a Ready snapshot survives the first Ready() of a process that was still loading", async () => {
  const { server, snapshot } = await played("Ready", "Scheduled");
  server.api.live = false;
  server.api.restore(snapshot);
  server.allocate();
  server.api.live = true;
  server.api.relist();
  await server.pass();
  await server.ready();
  expect(server.stored.status?.state).toBe("Allocated");
  // A game may still end its match this way.
  await server.ready();
  expect(server.stored.status?.state).toBe("Ready");
});

test("a run that a backend has ended does not come back", async () => {
  const { server } = await played("Ready", "Allocated");
  const snapshot = server.stored;
  server.endMatch();
  await server.pass();
  server.api.restore(snapshot, labelled(snapshot));
  await server.pass();
  expect(await server.report({ run: 3, exitCode: 0 })).toBe("start");
  expect([runOf(server.stored), server.stored.status?.state]).toEqual([4, "Scheduled"]);
});
