/**
 * The browser game in Chromium: with its one command, and behind nginx as the guide sets up a single host.
 * @module-tag slow
 * @module-tag full
 */
import type { Browser } from "playwright-core";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import {
  guideCommands,
  Players,
  presentTicket,
  REFUSED,
  writeCertificate,
} from "#tests/process-harness/browser-game.ts";
import { hasChromium, startChromium } from "#tests/process-harness/chromium.ts";
import { ROOT, STADION, useCluster } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { freePort } from "#tests/process-harness/free-port.ts";
import { NGINX, Nginx } from "#tests/process-harness/nginx.ts";
import { Program, run } from "#tests/process-harness/program.ts";

const resources = new AsyncDisposableStack();
let browser: Browser;
beforeAll(async () => {
  if (hasChromium) browser = resources.use(await startChromium());
});
afterAll(() => resources.disposeAsync());

/** Resolves when the matchmaker listens. */
async function startMatchmaker(command: string, env: Readonly<Record<string, string>>): Promise<Program> {
  const program = new Program("sh", ["-c", command], { cwd: ROOT, env });
  resources.defer(async () => {
    if (program.isRunning) program.ctrlC();
    await program.ended;
  });
  await program.prints(/Open \S+ in two tabs/);
  return program;
}

test.skipIf(!hasChromium)("one command serves match after match, until Ctrl-C", async () => {
  const program = await startMatchmaker(guideCommands("Play the example").join(""), { PORT: "0" });
  await using players = await Players.meet(browser, /http\S+/.exec(program.out)![0]);
  const first = await players.match();
  await players.move();
  await players.pages[1]!.reload();
  await players.finish();
  await players.playAgain();
  expect((await players.match()).name).not.toBe(first.name);
  await players.move();

  program.ctrlC();
  await players.pages[0]!.getByText("Connecting…").waitFor();
});

describe.skipIf(!hasChromium || !NGINX)("on a single host", { tags: "full" }, async () => {
  const [allocatorPort, matchmakerPort] = [await freePort(), await freePort()];
  const cluster = useCluster("--no-quick-start", "--game-ports", "7900-7949", "--allocator-port", `${allocatorPort}`);
  let nginx: Nginx;
  const meet = (): Promise<Players> => Players.meet(browser, `https://127.0.0.1:${nginx.port}`);
  const isGone = (name: string): Promise<void> =>
    eventually(async () =>
      expect((await cluster.gameServers()).map(({ metadata }) => metadata.name)).not.toContain(name),
    );

  beforeAll(async () => {
    const [fleet = "", matchmaker = ""] = guideCommands("On a single host");
    const alias = `stadion() { "${process.execPath}" "${STADION}" --data-dir "${cluster.dataDir}" "$@"; }`;
    const script = `${alias}\n${fleet.replace(" env ", " env AWAY_SECONDS=8 ")}`;
    expect(await run("sh", ["-ec", script], { cwd: ROOT })).toMatchObject({ code: 0, err: "" });
    await startMatchmaker(matchmaker, {
      PORT: `${matchmakerPort}`,
      ALLOCATOR_URL: `http://127.0.0.1:${allocatorPort}`,
    });
    nginx = resources.use(await Nginx.forSingleHost(matchmakerPort));
  });

  test("a reload with a new certificate cuts no connection, and the page recovers from a restart", async () => {
    await using players = await meet();
    const { name } = await players.match();
    expect(players.connections[0]).toMatch(/^wss:.*\/play\/79\d\d$/);
    await players.move();

    await writeCertificate(nginx.folder, "second");
    nginx.signal("SIGHUP");
    await eventually(async () => expect(await nginx.certificate()).toBe("second"));
    expect(await presentTicket(players.connections[0]!, "a guess")).toBe(REFUSED);
    await players.move();
    expect(players.connections).toHaveLength(2);

    await nginx[Symbol.asyncDispose]();
    await players.pages[0]!.getByText("Connecting…").waitFor();
    await nginx.start();
    await players.finish();
    await isGone(name);
    expect(await cluster.stadion("status")).not.toMatch(/Failing|PortNotListening/);
  });

  test("a ticket is for one connection, and a player who stays away loses", async () => {
    await using players = await meet();
    const { name, ticket } = await players.match();
    expect(await presentTicket(players.connections[0]!, ticket)).toBe("admitted");
    await players.pages[0]!.getByText("This match went on in another tab").waitFor();
    await players.pages[1]!.getByText("Your opponent left. You win!").waitFor();
    await isGone(name);
  });

  test("a player who leaves the queue is not paired, and a server to which nobody comes is replaced", async () => {
    const ask = (signal?: AbortSignal) => fetch(`http://127.0.0.1:${matchmakerPort}/join`, { method: "POST", signal });
    await expect(ask(AbortSignal.timeout(500))).rejects.toThrow(/timeout/);
    const [first, second] = await Promise.all(
      [1, 2].map(async () => (await ask()).json() as Promise<{ name: string }>),
    );
    expect(first?.name).toBe(second?.name);
    await isGone(first!.name);
  });
});
