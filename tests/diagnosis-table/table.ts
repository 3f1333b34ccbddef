/** Ends of matches and problems of fleets. The API, `status`, `why` and the dashboard must agree on each row. */
import type { Page } from "playwright-core";
import { expect } from "vitest";
import type { MatchesView, MatchRow, MatchView } from "#dashboard/match-protocol.ts";
import type { FleetView, OverviewView, ServersView, ServerView } from "#dashboard/protocol.ts";
import { describeStop } from "#diagnosis/ends/describe-end.ts";
import { askUdp, type GameAddress } from "#tests/process-harness/ask.ts";
import { type DashboardProcess, readFrame, region } from "#tests/process-harness/dashboard.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { failingFleet } from "#tests/process-harness/failing-game.ts";
import type { CommandResult } from "#tests/process-harness/program.ts";

/** A cluster of either kind. */
export interface Rig {
  readonly stadion: (command: string) => Promise<CommandResult>;
  readonly apply: (manifest: object) => Promise<unknown>;
  readonly dashboard: DashboardProcess;
  /** Without it, only the data of the pages is checked. */
  readonly page?: Page | undefined;
  /** What runs Node.js there. */
  readonly container: object;
  readonly pod?: object;
}

export interface End {
  /** Of its fleet, and its match's ID. */
  readonly name: string;
  readonly spec?: object;
  readonly flags?: string;
  /** Datagrams for the game, or commands. */
  readonly steps: readonly string[];
  readonly outcome: string;
  readonly endCause: string;
  readonly stopResult?: string;
  /** Whether it counts as a failed match. */
  readonly failed?: true;
  readonly summary: RegExp;
  /** What is said of its server, if that differs. `false` if the server goes on. */
  readonly server?: RegExp | false;
}

const COMPLETED = { outcome: "Completed", endCause: "Completed" };

export const ENDS: readonly End[] = [
  { name: "finished", steps: ["save-on-stop", "shutdown"], ...COMPLETED, stopResult: "Clean", summary: /finished$/ },
  { name: "ready-again", steps: ["ready"], ...COMPLETED, stopResult: "None", summary: /finished$/, server: false },
  {
    name: "ended",
    steps: ["save-on-stop", "stadion match end ended"],
    outcome: "Completed",
    endCause: "MatchEnded",
    stopResult: "Clean",
    summary: /ended by/,
    server: /backend shut the server down$/,
  },
  { name: "signalled", steps: ["shutdown"], ...COMPLETED, stopResult: "Unknown", summary: /143.*may not have saved/ },
  { name: "killed", steps: ["hang-on-stop", "shutdown"], ...COMPLETED, stopResult: "Failed", summary: /killed.*137/ },
  {
    name: "crashed-later",
    steps: ["crash-on-stop", "shutdown"],
    ...COMPLETED,
    stopResult: "Failed",
    summary: /may have crashed/,
  },
  {
    name: "crashed",
    steps: ["exit"],
    outcome: "Failed",
    endCause: "Crashed",
    failed: true,
    summary: /crashed.*code 3/,
  },
  {
    name: "too-long",
    spec: { lifetime: { maxAllocatedSeconds: 2 } },
    steps: [],
    outcome: "Cancelled",
    endCause: "MaxAllocatedSeconds",
    summary: /maxAllocatedSeconds/,
  },
  {
    name: "unconfirmed",
    flags: " --claim-timeout 5s",
    steps: [],
    outcome: "Cancelled",
    endCause: "ClaimTimeout",
    failed: true,
    summary: /not confirmed/,
  },
  {
    name: "deleted",
    steps: ["save-on-stop", "stadion delete gameserver SERVER"],
    outcome: "Cancelled",
    endCause: "Deleted",
    summary: /deleted/,
  },
];

export async function jsonOf({ stadion }: Pick<Rig, "stadion">, command: string) {
  const { code, out, err } = await stadion(`${command} -o json`);
  expect(code, `${command}: ${err}`).toBe(0);
  return JSON.parse(out);
}

export const viewOf = async <T>({ dashboard }: Rig, query: string): Promise<T> =>
  (await readFrame(dashboard, query)).view as T;

export const applyFleet = ({ apply, container, pod }: Rig, name: string, spec?: object, game?: object) =>
  apply(
    failingFleet(name, {
      replicas: 1,
      container: { ...container, ...game },
      pod,
      spec: { health: { disabled: true }, ...spec },
    }),
  );

export async function allocate(rig: Rig, fleet: string, flags: string): Promise<GameAddress & { server: string }> {
  const { status } = await jsonOf(rig, `allocate ${fleet} --wait 50s${flags}`);
  return { address: status.address, port: status.ports[0].port, server: status.gameServerName };
}

export async function play(rig: Rig, { name, spec, flags = "", steps }: End): Promise<void> {
  await applyFleet(rig, name, spec);
  const match = await allocate(rig, name, ` --match-id ${name}${flags}`);
  for (const step of steps)
    if (!step.startsWith("stadion ")) await askUdp(match, step);
    else expect((await rig.stadion(step.slice(8).replace("SERVER", match.server))).code).toBe(0);
}

const retry = <T>(check: () => Promise<T>): Promise<T> => eventually(check, { every: 500, within: 60_000 });

export async function checkEnd(rig: Rig, row: End): Promise<void> {
  const { name, outcome, endCause, stopResult, failed, summary } = row;
  const end = { outcome, endCause, ...(stopResult && { stopResult }) };
  const { endedAt, endedAtExact } = await retry(async () => {
    const match = await jsonOf(rig, `match get ${name}`);
    expect(match, "the API").toMatchObject(end);
    return match;
  });
  const time = endedAtExact ? { endedAt, endedAtExact } : { endedAtExact: false };
  await retry(async () => {
    const { matches } = await viewOf<MatchesView>(rig, `view=matches&fleet=${name}`);
    const shownTime = { ...time, ...(endedAtExact && { endedAt: Date.parse(endedAt) }) };
    const shown = { state: outcome, detail: expect.stringMatching(summary), ...shownTime };
    expect(matches.items, "the dashboard").toMatchObject([shown]);
  });
  await retry(async () => {
    const explained = await jsonOf(rig, `why --match-id ${name}`);
    expect(explained, "why").toMatchObject({ ...end, ...time, summary: expect.stringMatching(summary) });
  });
  await retry(async () => {
    const ofFleet = (row: { name: string }): boolean => row.name === name;
    const page = await viewOf<FleetView>(rig, `view=fleet&namespace=default&name=${name}`);
    const counts = {
      status: (await jsonOf(rig, "status")).allocations.fleets.find(ofFleet).failedMatches,
      fleetRow: page.fleet.failedMatches,
      fleetPage: page.failedMatches.total,
      matches: (await viewOf<MatchesView>(rig, `view=matches&fleet=${name}&state=Failed`)).matches.total,
      servers: (await viewOf<ServersView>(rig, `view=ended&fleet=${name}&state=FailedMatch`)).serverCount,
    };
    expect(counts, "failed matches").toEqual(
      Object.fromEntries(Object.keys(counts).map((key) => [key, failed ? 1 : 0])),
    );
  });
  await retry(() => checkPages(rig, row));
}

/** The pages of the match and of its server have the very words of `why`, and the same outcome and stop. */
async function checkPages(rig: Rig, { name, outcome, summary, server = summary }: End): Promise<void> {
  const why = await jsonOf(rig, `why --match-id ${name}`);
  const stop = describeStop(why);
  const names = `namespace=default&name=${why.gameServerName}`;
  const matchQuery = `${names}&uid=${encodeURIComponent(why.matchUid)}`;
  const { match } = await viewOf<MatchView>(rig, `view=match&${matchQuery}`);
  expect([match.detail, match.outcome, match.stop], "the match's page").toEqual([why.summary, outcome, stop]);
  await checkText(rig, `match?${matchQuery}`, why.summary, match);
  if (!server) return;
  const ofServer = await jsonOf(rig, `why gameserver/${why.gameServerName}`);
  expect(ofServer.summary, "why, for the server").toMatch(server);
  const serverQuery = `${names}&uid=${match.server.uid}`;
  const page = await viewOf<ServerView>(rig, `view=server&${serverQuery}`);
  expect([page.server.ending?.summary, page.lastMatch], "the server's page").toEqual([ofServer.summary, match]);
  await checkText(rig, `server?${serverQuery}`, ofServer.summary, match);
}

async function checkText({ page, dashboard }: Rig, route: string, summary: string, match: MatchRow): Promise<void> {
  if (!page) return;
  await page.goto(`${dashboard.url}#/${route}`);
  expect(await page.locator(".diagnosis").textContent(), route).toBe(summary);
  const fact = (name: string) => region(page, "Details").locator(`dt:text-is("${name}") + dd`).allTextContents();
  expect([await fact("Outcome"), await fact("Stop")], route).toEqual([[match.outcome], match.stop ? [match.stop] : []]);
}

export interface Problem {
  /** Of its fleet. */
  readonly name: string;
  readonly arrange: (rig: Rig) => Promise<unknown>;
  /** What every surface says. */
  readonly text: RegExp;
  readonly isLocalOnly?: true;
}

const READY_WITHOUT_PORT = `setInterval(() => fetch("http://localhost:" + process.env.AGONES_SDK_HTTP_PORT + "/ready", { method: "POST", body: "{}" }).catch(() => {}), 1000)`;

export const PROBLEMS: readonly Problem[] = [
  {
    name: "deaf",
    arrange: (rig) => applyFleet(rig, "deaf", {}, { args: ["-e", READY_WITHOUT_PORT] }),
    text: /Nothing listens on the advertised UDP port/,
    isLocalOnly: true,
  },
  {
    name: "broken",
    arrange: (rig) => applyFleet(rig, "broken", {}, { args: ["-e", "console.log('no map'); process.exit(1)"] }),
    text: /no map/,
  },
  {
    name: "unscalable",
    arrange: async (rig) => {
      await applyFleet(rig, "unscalable");
      await rig.apply({
        apiVersion: "autoscaling.agones.dev/v1",
        kind: "FleetAutoscaler",
        metadata: { name: "unscalable" },
        spec: { fleetName: "unscalable", policy: { type: "Counter", counter: COUNTER } },
      });
    },
    text: /cannot scale.*rooms/,
  },
  {
    name: "unsaved",
    arrange: async (rig) => {
      await applyFleet(rig, "unsaved");
      const match = await allocate(rig, "unsaved", "");
      for (const step of ["hang-on-stop", "shutdown"]) await askUdp(match, step);
    },
    text: /killed when its grace period ended/,
  },
];

const COUNTER = { key: "rooms", bufferSize: 1, maxCapacity: 10 };

export async function checkProblem(rig: Rig, { name, text }: Pick<Problem, "name" | "text">): Promise<void> {
  await retry(async () => {
    const page = await viewOf<FleetView>(rig, `view=fleet&namespace=default&name=${name}`);
    const overview = await viewOf<OverviewView>(rig, "view=overview");
    for (const { problems, answer } of [page, overview])
      expect(JSON.stringify([problems, answer.causes]), "the dashboard").toMatch(text);
    expect(page.fleet.status).not.toBe("Healthy");
    for (const command of ["status", `why fleet/${name}`])
      expect((await rig.stadion(command)).out, command).toMatch(text);
  });
}
