/**
 * Players of the browser game who leave or keep others waiting, on a fleet of one reused server.
 * @module-tag slow
 * @module-tag full
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { parse } from "yaml";
import { BROWSER_GAME, Players, presentTicket, REFUSED } from "#tests/process-harness/browser-game.ts";
import { hasChromium, startChromium } from "#tests/process-harness/chromium.ts";
import { useCluster } from "#tests/process-harness/cluster.ts";
import { freePort } from "#tests/process-harness/free-port.ts";
import { Program } from "#tests/process-harness/program.ts";

const TURN_SECONDS = 10;

describe.skipIf(!hasChromium)("the browser game", async () => {
  const [allocatorPort, port] = [await freePort(), await freePort()];
  const url = `http://127.0.0.1:${port}`;
  const cluster = useCluster("--no-quick-start", "--allocator-port", `${allocatorPort}`);
  const resources = new AsyncDisposableStack();
  let browser: Browser;

  beforeAll(async () => {
    const game = ["env", `TURN_SECONDS=${TURN_SECONDS}`, process.execPath, join(BROWSER_GAME, "game.ts")];
    await cluster.stadion(["images", "add", "example.com/four", "--", ...game]);
    const fleet = parse(readFileSync(join(BROWSER_GAME, "fleet.yaml"), "utf8"));
    fleet.spec.replicas = 0;
    fleet.spec.template.spec.reuse = { maxMatches: 100 };
    writeFileSync(join(cluster.home, "fleet.json"), JSON.stringify(fleet));
    await cluster.stadion(["apply", "-f", join(cluster.home, "fleet.json")]);

    const env = { PORT: `${port}`, ALLOCATOR_URL: `http://127.0.0.1:${allocatorPort}` };
    const matchmaker = new Program(process.execPath, [join(BROWSER_GAME, "matchmaker.ts")], { env });
    resources.defer(async () => {
      matchmaker.signal("SIGTERM");
      await matchmaker.ended;
    });
    await matchmaker.prints(/Open/);
    browser = resources.use(await startChromium({ backForwardCache: true }));
  });
  afterAll(() => resources.disposeAsync());

  /** Resolves when the matchmaker has had time to get the tab's request. */
  async function openTab(): Promise<Page> {
    const page = await browser.newPage();
    onTestFinished(() => page.close());
    await page.goto(url);
    await sleep(500);
    return page;
  }

  async function scale(replicas: number): Promise<void> {
    await cluster.stadion(`scale fleet four --replicas ${replicas}`);
    await cluster.servers("four", replicas, ["Ready", "Allocated"]);
  }

  /** Starts the server, and expects these tabs to play each other on it. */
  async function expectMatch(...pages: readonly Page[]): Promise<void> {
    await scale(1);
    for (const page of pages) await page.getByText(/^(Your|Their) turn$/).waitFor({ timeout: 10_000 });
  }

  async function removeServers(): Promise<void> {
    await cluster.stadion("scale fleet four --replicas 0");
    for (const { metadata } of await cluster.gameServers()) await cluster.tryStadion(`delete gs ${metadata.name}`);
    await cluster.servers("four", 0);
  }

  test("a player who reloads while a pair waits for a server is paired again", async () => {
    onTestFinished(removeServers);
    const [first, second] = [await openTab(), await openTab()];
    await first.reload();
    await expectMatch(first, second);
  });

  test("a player who goes to another page leaves the queue, and rejoins it on coming back", async () => {
    onTestFinished(removeServers);
    await scale(1);
    const first = await openTab();
    await first.goto("chrome://version");
    const second = await openTab();
    await sleep(1000);
    expect(await second.getByRole("status").textContent()).toBe("Looking for an opponent…");
    // Playwright cannot follow a page out of the back/forward cache, so only the other tab is watched.
    await first.evaluate("setTimeout(() => history.back(), 100)");
    await expectMatch(second);
  });

  test("a player who goes to another page during a match is away until coming back", async () => {
    onTestFinished(removeServers);
    await scale(1);
    await using players = await Players.meet(browser, url);
    await players.pages[0]!.goto("chrome://version");
    await players.pages[1]!.getByText("Waiting for your opponent…").waitFor({ timeout: 5000 });
    await players.pages[0]!.evaluate("setTimeout(() => history.back(), 100)");
    await expectMatch(players.pages[1]!);
  });

  test("a player who does not move loses, and the ticket ends with the match", async () => {
    onTestFinished(removeServers);
    await scale(1);
    await using players = await Players.meet(browser, url);
    const { name, ticket } = await players.match();
    await sleep(TURN_SECONDS * 200);
    const movedAt = Date.now();
    await players.move();
    await players.pages[0]!.getByText("Your opponent ran out of time. You win!").waitFor({ timeout: 20_000 });
    expect(Date.now() - movedAt, "each move has the whole time").toBeGreaterThanOrEqual(TURN_SECONDS * 1000);
    await players.pages[1]!.getByText("You ran out of time").waitFor();

    await players.playAgain();
    expect((await players.match()).name).toBe(name);
    await players.move();
    expect(await presentTicket(players.connections[0]!, ticket)).toBe(REFUSED);
  });
});
