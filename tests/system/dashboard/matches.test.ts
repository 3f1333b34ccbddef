/**
 * The dashboard's matches in Chromium, on a reused server that launches its game.
 * @module-tag slow
 * @module-tag full
 */
import { expect, test } from "vitest";
import { askUdp } from "#tests/process-harness/ask.ts";
import { hasChromium, startChromium } from "#tests/process-harness/chromium.ts";
import { useCluster } from "#tests/process-harness/cluster.ts";
import {
  accessibilityViolations,
  button,
  link,
  region,
  runDashboard,
  shows,
} from "#tests/process-harness/dashboard.ts";
import { fleet } from "#tests/process-harness/manifests.ts";

const cluster = useCluster("--no-quick-start");
const ID = "<b>eu:ranked/1</b>";

async function allocate(id: string): Promise<{ address: string; port: number }> {
  const { status } = JSON.parse(
    await cluster.stadion(
      `allocate arena --match-id ${id} --parameter PASSWORD=secret-${id} --wait 20s --load 30s -o json`,
    ),
  );
  return { address: status.address, port: status.ports[0].port };
}

test.skipIf(!hasChromium)("a match is allocated, inspected, ended and found again", { timeout: 240_000 }, async () => {
  const manifest = JSON.parse(fleet("arena", { health: { disabled: true } }));
  const launch = { when: "Allocated", parameters: [{ name: "PASSWORD" }] };
  Object.assign(manifest.spec.template.spec, { reuse: { maxMatches: 10 }, launch });
  await cluster.stadion("apply -f -", { input: JSON.stringify(manifest) });
  await allocate("earlier");
  await cluster.stadion("match end earlier");
  await using dashboard = await runDashboard("--data-dir", cluster.dataDir);
  await using browser = await startChromium();
  const page = await browser.newPage();
  const main = page.getByRole("main");
  await page.goto(`${dashboard.url}#/allocate`);
  await page.getByLabel("Match ID").fill(ID);
  await page.getByLabel("PASSWORD").fill("two words");
  const [refusal] = await Promise.all([page.waitForResponse(/api\/allocate$/), button(page, "Allocate").click()]);
  expect(refusal.status()).toBe(422);
  await shows(main, /(?<!invalid: )launch parameter PASSWORD must match/);
  await page.getByLabel("PASSWORD").fill("secret-1");
  await page.getByLabel("Seconds to load").fill("30");
  await button(page, "Allocate").click();
  await region(page, "Request").getByRole("link").click();

  await link(page, "YAML").click();
  await shows(region(page, "YAML"), "launch-parameters");
  expect(await page.content()).not.toContain("secret-");
  await button(page, "Show values").click();
  await shows(region(page, "Parameters"), "secret-1");

  await button(page, "End match").click();
  const [request] = await Promise.all([page.waitForRequest(/end-match/), button(page, "End this match").click()]);
  const next = await allocate("next");
  await shows(region(page, "Details"), "next");
  expect(await page.content()).not.toContain("secret-");
  const repeat = (body: string | null) =>
    fetch("/api/end-match", { method: "POST", body }).then(({ status }) => status);
  expect(await page.evaluate(repeat, request.postData())).toBe(409);

  await link(page, "Matches").click();
  await shows(main, /nextRunning.*<b>eu:ranked\/1<\/b>Completed.*earlierCompleted/);
  expect(await page.locator('td[data-title="Run"]').allTextContents()).toEqual(["3", "2", "1"]);
  expect(await accessibilityViolations(page)).toEqual([]);
  // A long name must not push the button out of view.
  await page.evaluate(`document.querySelector('td[data-title="Server"]').append("-ranked-europe".repeat(6))`);
  for (const width of [390, 1400]) {
    await page.setViewportSize({ width, height: 900 });
    const box = await button(page, "End match").boundingBox();
    expect(box && box.x + box.width).toBeLessThan(width);
  }
  // The game exits without a reply.
  void askUdp(next, "CRASH").catch(() => {});
  await shows(main, /3 ended.*nextFailed.*Completed.*Completed/);

  await link(page, "next").click();
  await shows(region(page, "Log"), "Listening on UDP");
  expect(await main.textContent()).not.toContain("Received signal");
  await page.goBack();
  await link(page, ID).click();
  await shows(region(page, "Details"), ID);
  await shows(region(page, "Log"), "Received signal");
  expect((await main.textContent())?.match(/Listening on UDP|crashed/g)).toEqual(["Listening on UDP"]);
  expect(await accessibilityViolations(page)).toEqual([]);

  await link(page, "Servers").click();
  await page.getByRole("searchbox").fill(ID);
  await link(page, "The search also finds 1 match").click();
  await shows(main, "0 running · At least 1 ended");
});

test.skipIf(!hasChromium)(
  "an open page gains a save's lines, and servers show their usage",
  { timeout: 240_000 },
  async () => {
    const game =
      "trap 'sleep 2; echo saved; exit 0' TERM; x=`seq 5000000`; seq 1200; echo up; while :; do sleep 0.2; done";
    await cluster.stadion(["run", "--name=saver", "--memory=500Mi", "--ready-on-log=up", "--", "sh", "-c", game]);
    await cluster.stadion("allocate saver --match-id saving");
    await using dashboard = await runDashboard("--data-dir", cluster.dataDir);
    await using browser = await startChromium();
    const page = await browser.newPage();
    await page.goto(`${dashboard.url}#/servers`);
    await link(page, "Memory").click();
    await shows(page.getByRole("row").nth(1), /^saver.*\dMi/);
    expect(await page.locator("th[aria-sort]").textContent()).toBe("Memory");
    expect(await accessibilityViolations(page)).toEqual([]);
    await page.getByRole("link", { name: /^saver-/ }).click();
    await shows(region(page, "Memory and CPU"), /\dMi of 500Mi/);
    await shows(page.getByRole("main"), /Only the last 1,000 lines.*logs saver-/);
    await link(page, "Open the match").click();
    await shows(region(page, "Log"), "1200");
    await cluster.stadion("match end saving");
    await shows(region(page, "Log"), "saved");
    await shows(region(page, "Details"), "StopClean");

    await link(page, "Matches").click();
    await page.getByLabel("Fleet").selectOption("saver");
    await page.getByLabel("Outcome", { exact: true }).selectOption("Completed");
    await page.getByRole("link", { name: /: 1 Completed/ }).click();
    await shows(region(page, "Totals"), /^1 Completed$/);
    expect(await page.locator('td[data-title="Match"]').allTextContents()).toEqual(["saving"]);
  },
);
