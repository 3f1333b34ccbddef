/** Two replicas of the example matchmaker, which are killed at random while players use them. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { expect, onTestFinished, test } from "vitest";
import { readMatch } from "#rules/match/read.ts";
import { names } from "#tests/controller-harness/allocation.ts";
import { seededRandom } from "#tests/controller-harness/random.ts";
import { Cluster, POLL } from "./clusters.ts";

const PROGRAM = join(import.meta.dirname, "../../examples/matchmaker/server.ts");
const ROUNDS = 5;
const MATCHES_PER_ROUND = 12;

interface Reply {
  readonly status: number;
  readonly match: string;
  readonly server: string;
  readonly matches: readonly { readonly server: string }[];
}

/** Returns a function that starts a replica. `printed` has the output of all. */
function matchmakers(url: string, more: Record<string, string> = {}) {
  const folder = mkdtempSync(join(tmpdir(), "stadion-matchmaker-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const env = { ALLOCATOR_URL: url, FLEET: "arena", PORT: "0", DATABASE: join(folder, "matches.db"), ...more };
  const printed: string[] = [];
  const start = async () => {
    const child = spawn(process.execPath, [PROGRAM], { env, stdio: ["ignore", "pipe", "inherit"] });
    onTestFinished(() => void child.kill());
    const lines = createInterface(child.stdout).on("line", (line) => line.startsWith("match") && printed.push(line));
    return { child, url: /http\S+/.exec(String(await once(lines, "line")))?.[0] };
  };
  return { start, printed };
}

type Replica = { readonly url: string | undefined };

async function post({ url }: Replica, path: string): Promise<Reply> {
  const response = await fetch(url + path, { method: "POST" });
  return { status: response.status, ...((await response.json()) as object) } as Reply;
}

const pair = async (replica: Replica): Promise<Reply> =>
  (await Promise.all([post(replica, "/join?player=a"), post(replica, "/join?player=b")]))[0];

test("after /end, players get no server, even if the match had ended before", { tags: "slow" }, async () => {
  const cluster = await Cluster.open("a", "b", "spare");
  const url = await cluster.serve();
  const { start, printed } = matchmakers(url, { GRACE_SECONDS: "2" });
  const replica = await start();
  const [repeated, crashed] = [await pair(replica), await pair(replica)];
  // A replica that is killed during /end gets this far.
  const body = JSON.stringify({ namespace: "default", fleet: "arena", matchId: repeated.match });
  expect(await (await fetch(`${url}/matches/end`, { method: "POST", body })).json()).toMatchObject({ result: "Ended" });
  await cluster.crash(crashed.server);
  for (const { match, server } of [repeated, crashed]) {
    expect(await post(replica, `/end?match=${match}`)).toMatchObject({ status: 200 });
    for (const lost of ["other", server])
      expect(await post(replica, `/replace?match=${match}&server=${lost}`)).toMatchObject({ status: 410 });
  }
  const closed = [`match ${repeated.match}: Completed`, `match ${crashed.match}: Failed, refunded`];
  await expect.poll(() => printed.toSorted(), POLL).toEqual(closed.toSorted());
});

test("a replica with a database of its own confirms, finds and ends a match", { tags: "slow" }, async () => {
  const cluster = await Cluster.open("a");
  const { start } = matchmakers(await cluster.serve(), { DATABASE: ":memory:" });
  const [first, second] = [await start(), await start()];
  const { match } = await pair(first);
  expect(await post(second, `/confirm?match=${match}`)).toMatchObject({ status: 200 });
  expect(await post(second, `/rejoin?match=${match}`)).toMatchObject({ status: 200, match, server: "a" });
  expect(await post(second, `/end?match=${match}`)).toMatchObject({ status: 200, result: "Ended" });
  expect(await post(second, `/rejoin?match=${match}`)).toMatchObject({ status: 410 });
  expect(await post(second, "/rejoin?match=unknown")).toMatchObject({ status: 404 });
});

test("players who get another server are not refunded, and the others are, once", { tags: "slow" }, async () => {
  const cluster = await Cluster.open("a", "b", "c");
  const { start, printed } = matchmakers(await cluster.serve(), { GRACE_SECONDS: "1" });
  const [first, second] = [await start(), await start()];
  const [goesOn, givesUp, completes] = [await pair(first), await pair(first), await pair(first)];
  // The fleet is empty, so the replacement outlasts the time that players have to ask for one.
  const replacement = post(second, `/replace?match=${goesOn.match}&server=${goesOn.server}`);
  await expect.poll(() => cluster.waiting, POLL).toBe(1);
  for (const { server } of [goesOn, givesUp]) await cluster.crash(server);
  const closed = [`match ${givesUp.match}: Failed, refunded`];
  await expect.poll(() => printed, POLL).toEqual(closed);
  await cluster.add("d");
  expect(await replacement).toMatchObject({ status: 200, server: "d" });
  expect(await post(first, `/replace?match=${goesOn.match}&server=${goesOn.server}`)).toMatchObject({ server: "d" });
  expect(await post(first, `/replace?match=${givesUp.match}&server=${givesUp.server}`)).toMatchObject({ status: 410 });

  for (const { child } of [first, second]) child.kill("SIGKILL");
  await cluster.finish(completes.server);
  await start();
  closed.push(`match ${completes.match}: Completed`);
  await expect.poll(() => printed, POLL).toEqual(closed);
  await cluster.finish("d");
  await expect.poll(() => printed, POLL).toEqual([...closed, `match ${goesOn.match}: Completed`]);
});

test("no match is lost, doubled or ended by mistake when a matchmaker is killed", {
  tags: ["slow", "full"],
}, async () => {
  const random = seededRandom(1);
  const cluster = await Cluster.open(...names(3 * ROUNDS * MATCHES_PER_ROUND));
  const { start } = matchmakers(await cluster.serve());
  let replicas = [await start(), await start()];
  let [untilKill, cut] = [0, 0];
  const kill = (): void => {
    const victim = replicas[Math.floor(random() * 2)];
    victim?.child.kill("SIGKILL");
    replicas = replicas.filter((each) => each !== victim);
  };
  /** Sends the requests to one replica, and again to another if it dies. */
  const send = async (method: string, ...paths: string[]): Promise<Reply> => {
    const url = replicas[Math.floor(random() * replicas.length)]?.url;
    const replies = await Promise.allSettled(
      paths.map(async (path) => {
        const response = await fetch(url + path, { method });
        return { status: response.status, ...((await response.json()) as object) } as Reply;
      }),
    );
    if (--untilKill === 0) kill();
    const reply = replies.find((each) => each.status === "fulfilled");
    if (reply) return reply.value;
    cut++;
    return send(method, ...paths);
  };

  const running = new Map<string, string>();
  const ended = new Set<string>();
  const play = async ({ match, server }: Reply): Promise<void> => {
    expect(await send("POST", `/confirm?match=${match}`)).toMatchObject({ status: 200 });
    expect(await send("POST", `/rejoin?match=${match}`)).toMatchObject({ status: 200, server });
    if (random() < 0.5) return void running.set(match, server);
    expect(await send("POST", `/end?match=${match}`)).toMatchObject({ status: 200 });
    expect(await send("POST", `/replace?match=${match}&server=lost`)).toMatchObject({ status: 410 });
    ended.add(match);
  };
  for (let round = 0; round < ROUNDS; round++) {
    untilKill = 1 + Math.floor(random() * 2 * MATCHES_PER_ROUND);
    // The lobby pairs in arrival order, so parties join one after another while earlier ones play.
    const games: Promise<void>[] = [];
    for (const _ of names(MATCHES_PER_ROUND)) games.push(play(await send("POST", "/join?player=a", "/join?player=b")));
    await Promise.all(games);
    replicas.push(await start());
  }

  expect([running.size + ended.size, cut > 0]).toEqual([ROUNDS * MATCHES_PER_ROUND, true]);
  const servers = await Promise.all((await cluster.allocated()).map((name) => cluster.get(name)));
  const ids = servers.map(({ metadata }) => metadata.annotations?.match ?? "");
  expect([new Set(ids).size, ids.filter((id) => ended.has(id))]).toEqual([ids.length, []]);
  // A replica that dies during an allocation leaves a claim, which times out.
  const confirmed = servers.filter((server) => !readMatch(server).pendingClaim);
  expect(new Map(confirmed.map(({ metadata }) => [metadata.annotations?.match, metadata.name]))).toEqual(running);
  await expect.poll(async () => (await send("GET", "/matches")).matches, POLL).toHaveLength(servers.length);
});
