/**
 * What a dashboard shows, in Chromium, of the matches that ended before it and the cluster were started again.
 * @module-tag slow
 * @module-tag full
 */
import { expect, test } from "vitest";
import type { MatchesView } from "#dashboard/match-protocol.ts";
import { askUdp } from "#tests/process-harness/ask.ts";
import { hasChromium, startChromium } from "#tests/process-harness/chromium.ts";
import { useCluster } from "#tests/process-harness/cluster.ts";
import {
  accessibilityViolations,
  link,
  readFrame,
  region,
  runDashboard,
  shows,
} from "#tests/process-harness/dashboard.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { failingFleet } from "#tests/process-harness/failing-game.ts";

const cluster = useCluster("--no-quick-start");
const ID = "Halbfinale Köln #2";

/** Returns the server's name. */
async function play(flags: readonly string[], ...datagrams: readonly string[]): Promise<string> {
  const { status } = JSON.parse(await cluster.stadion(["allocate", "arena", "--wait=50s", "-o", "json", ...flags]));
  for (const each of datagrams) await askUdp({ address: status.address, port: status.ports[0].port }, each);
  return status.gameServerName;
}

test.skipIf(!hasChromium)("ended matches keep their logs, IDs and totals", { timeout: 300_000 }, async () => {
  await cluster.stadion(["images", "add", "failing", "--", process.execPath]);
  const manifest = failingFleet("arena", {
    replicas: 1,
    container: { image: "failing" },
    spec: { health: { disabled: true } },
  });
  await cluster.stadion("apply -f -", { input: JSON.stringify(manifest) });
  const alone = await play([], "save-on-stop", "shutdown");
  const twice = await play([], "first", "ready");
  expect(await play([], "hang-on-stop", "shutdown")).toBe(twice);
  await play(["--match-id", ID], "exit");
  await eventually(async () => {
    const { totals } = JSON.parse(await cluster.stadion("match list --ended -o json"));
    expect(totals).toMatchObject({ matches: 4, failedStops: 1 });
  });
  await cluster.servers("arena", 1);
  await cluster.stadion("stop");
  await cluster.supervisor.ended;
  await cluster.start("--no-quick-start");

  await using dashboard = await runDashboard("--data-dir", cluster.dataDir);
  await using browser = await startChromium();
  const page = await browser.newPage();
  const main = page.getByRole("main");
  const rows = page.getByRole("row").filter({ has: page.getByRole("cell") });
  const expectRows = (count: number) => eventually(async () => expect(await rows.count()).toBe(count));
  await page.goto(`${dashboard.url}#/matches`);
  await expectRows(4);
  await cluster.servers("arena", 1);
  const { history } = (await readFrame(dashboard, "view=matches")).view as MatchesView;
  expect(history.gaps.items.filter(({ from }) => from !== undefined)).toEqual([]);
  expect(await accessibilityViolations(page)).toEqual([]);

  for (const [total, count] of [
    ["1 failed stop", 1],
    ["3 Completed", 3],
    ["1 Failed", 1],
    ["0 running", 0],
  ] as const) {
    await link(main, total).click();
    await expectRows(count);
    await page.goBack();
    await expectRows(4);
  }
  await page.getByRole("searchbox").fill("stop failed");
  await expectRows(1);
  await link(rows, "No ID").click();
  await shows(main, "Cannot show the log of this match");
  expect(await main.textContent()).not.toContain("about to first");

  await link(page, "Matches").click();
  await link(rows.filter({ hasText: alone }), "No ID").click();
  await shows(region(page, "Log"), "about to shutdown");
  await link(page, alone).click();
  await shows(main, "This is its kept log");
  await shows(region(page, "Log"), "about to shutdown");

  await link(page, "Ended").click();
  await page.getByRole("searchbox").fill("halbfinale");
  await shows(rows, ID);
});
