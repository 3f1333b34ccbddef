/**
 * Every dialog and form in Chromium while its object changes, and the page while its connection is silent.
 * @module-tag slow
 * @module-tag full
 */
import type { Browser, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { hasChromium, startChromium } from "#tests/process-harness/chromium.ts";
import { useCluster } from "#tests/process-harness/cluster.ts";
import {
  accessibilityViolations,
  askDashboard,
  button,
  type DashboardProcess,
  link,
  region,
  runDashboard,
  shows,
} from "#tests/process-harness/dashboard.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { fleet, IMAGE } from "#tests/process-harness/manifests.ts";

const CANARY = { strategy: { canary: { steps: [{ weight: 10 }, { weight: 30 }, { weight: 50 }] } } };
const CRASHING = { template: { spec: { containers: [{ name: "game", image: IMAGE, command: ["/bin/false"] }] } } };

describe.skipIf(!hasChromium)("the dashboard under live updates", { timeout: 120_000 }, () => {
  const cluster = useCluster("--no-quick-start");
  const errors: string[] = [];
  let browser: Browser;
  let page: Page;
  let dashboard: DashboardProcess;

  const go = (route: string) => page.goto(`${new URL(dashboard.url).origin}/#/${route}`);
  const goToFleet = (name: string) => go(`fleet?namespace=default&name=${name}`);
  const dialog = () => page.getByRole("dialog");
  const focused = () => page.evaluate("document.activeElement.ariaLabel ?? document.activeElement.textContent");
  const confirm = async (label: string, confirmation: string) => {
    await button(page, label).click();
    await button(page, confirmation).click();
    await dialog().waitFor({ state: "detached" });
  };
  /** The dialog is still open, says why, and cannot be confirmed. The page has its own stream, and may show the change later. */
  const expectVoid = async (confirmation: string, why: string) => {
    await shows(dialog(), why);
    expect(await button(page, confirmation).isDisabled()).toBe(true);
    await button(page, "Cancel").click();
  };
  const release = (
    name: string,
    version: string,
    { spec = {}, game = {}, image = undefined as string | undefined } = {},
  ) => {
    const env = [{ name: "VERSION", value: version }];
    const manifest = JSON.parse(fleet(name, { health: { disabled: true }, env, image }));
    Object.assign(manifest.spec, spec);
    Object.assign(manifest.spec.template.spec, game);
    return cluster.stadion("apply -f -", { input: JSON.stringify(manifest) });
  };
  const rollOut = async (...args: Parameters<typeof release>) => {
    await release(...args);
    await cluster.stadion(`rollout status ${args[0]}`);
  };
  const allocate = async (name: string, id: string) =>
    (await cluster.stadion(`allocate ${name} --match-id ${id} --wait 30s -o name`)).trim().replace("gameservers/", "");

  beforeAll(async () => {
    [browser, dashboard] = await Promise.all([startChromium(), runDashboard("--data-dir", cluster.dataDir)]);
  });
  beforeEach(async () => {
    page = await browser.newPage();
    page.on("pageerror", ({ message }) => errors.push(message));
    await page.goto(dashboard.url);
  });
  afterEach(async () => {
    await page.close();
    expect(errors.splice(0)).toEqual([]);
  });
  afterAll(() => Promise.all([browser.close(), dashboard[Symbol.asyncDispose]()]));

  test("Scale asks again before a large jump, and neither it nor Delete acts on a new fleet of the same name", async () => {
    const create = (scheduling = "Packed") => release("sized", "1", { spec: { replicas: 0, scheduling } });
    await create();
    await goToFleet("sized");
    await button(page, "Scale").click();
    await page.keyboard.type("53");
    await page.keyboard.press("Enter");
    await page.getByLabel("Scale from 0 to 53 servers").waitFor();
    await page.keyboard.press("Enter");
    await page.getByLabel("Scale from 0 to 53 servers").check();
    await page.getByLabel("Replicas").fill("530");
    await page.keyboard.press("Enter");
    expect(await page.getByLabel("Scale from 0 to 530 servers").isChecked()).toBe(false);
    expect(await accessibilityViolations(page)).toEqual([]);
    const { metadata, spec } = await cluster.fleet("sized");
    expect(spec.replicas).toBe(0);

    const place = await button(page, "Scale fleet").boundingBox();
    await cluster.stadion("delete fleet sized");
    await shows(dialog(), "no longer exists");
    await create("Distributed");
    await shows(dialog(), "deleted and created again");
    expect(await page.getByLabel("Replicas").inputValue()).toBe("530");
    expect(await button(page, "Scale fleet").boundingBox()).toEqual(place);
    await expectVoid("Scale fleet", "deleted and created again");
    expect((await askDashboard(dashboard, "/api/scale", { ...metadata, replicas: 1 })).status).toBe(409);

    await shows(page.getByRole("main"), "Distributed");
    await button(page, "Delete").click();
    await page.getByLabel("End every match").check();
    await cluster.stadion("scale fleet sized --replicas 1");
    await allocate("sized", "late");
    await shows(dialog(), "matches has changed from 0 to 1");
    expect(await page.getByLabel("End every match").isChecked()).toBe(true);
    await cluster.stadion("match end late");
    await cluster.stadion("delete fleet sized");
    await create();
    await expectVoid("Delete fleet", "deleted and created again");
  });

  test("Scale judges a jump by the fleet's present size, and keeps the focus after a refusal", async () => {
    const unplaced = {
      template: { spec: { nodeSelector: { pool: "none" }, containers: [{ name: "game", image: IMAGE }] } },
    };
    await release("grown", "1", { spec: { replicas: 2 }, game: unplaced });
    await goToFleet("grown");
    await button(page, "Scale").click();
    await cluster.stadion("scale fleet grown --replicas 12");
    await shows(dialog(), "from 2 to 12");
    await page.getByLabel("Replicas").fill("1");
    await button(page, "Scale fleet").click();
    await page.getByLabel("Scale from 12 to 1 server").check();

    await page.route("**/api/scale", async (route) => {
      // A browser takes the focus from a disabled button only at its next frame.
      await page.evaluate("new Promise((drawn) => requestAnimationFrame(() => requestAnimationFrame(drawn)))");
      await route.fulfill({ status: 409, json: { message: "It was refused" } });
    });
    await button(page, "Scale fleet").click();
    await shows(dialog(), "It was refused");
    expect(await focused()).toBe("Scale fleet");
    await cluster.stadion("delete fleet grown");
  });

  test("a server's log claims no lack of output while it connects", async () => {
    await rollOut("quiet", "1");
    const [server] = await cluster.servers("quiet", 1);
    const connected = Promise.withResolvers<void>();
    await page.route("**/api/logs?*", (route) => connected.promise.then(() => route.continue()));
    await go(`server?namespace=default&name=${server?.metadata.name}`);
    await shows(page.getByRole("main"), "Connecting…");
    expect(await region(page, "Log").textContent()).toBe("");
    connected.resolve();
    await shows(region(page, "Log"), "Listening on UDP");
    await cluster.stadion("delete fleet quiet");
  });

  test("Delete and End match stay open, and never reach a match that began later", async () => {
    await rollOut("reused", "1", { game: { reuse: { maxMatches: 10 } } });
    const [idle] = await cluster.servers("reused", 1);
    await go(`server?namespace=default&name=${idle?.metadata.name}`);
    await button(page, "Delete").click();
    const name = await allocate("reused", "first");
    await expectVoid("Delete server", "from Ready to Allocated");

    await shows(region(page, "Details"), "first");
    await button(page, "Delete").click();
    await page.getByLabel("End the match").check();
    await cluster.stadion("match end first");
    await allocate("reused", "second");
    await shows(region(page, "Details"), "second");
    await expectVoid("Delete server", "Its match has changed");
    const late = { ...idle?.metadata, endMatches: true, matchStart: 1 };
    expect((await askDashboard(dashboard, "/api/delete-server", late)).status).toBe(409);

    await go("matches?state=Running");
    await button(page, "End match").click();
    await cluster.stadion("match end second");
    await allocate("reused", "third");
    await link(page, "third").waitFor();
    await shows(dialog(), "End match second?");
    await expectVoid("End this match", "already ended");

    await go(`server?namespace=default&name=${name}`);
    await button(page, "Delete").click();
    await cluster.stadion("match end third");
    await cluster.stadion("delete fleet reused");
    await expectVoid("Delete server", "already ended");
  });

  test("a release that waits for a match says so, and a paused fleet's change can be discarded", async () => {
    await rollOut("world", "one");
    await cluster.stadion("allocate world");
    await release("world", "two");
    await go("fleets");
    await shows(page.getByRole("row").filter({ hasText: "world" }), /Waiting.*rev\. 1/);
    await goToFleet("world");
    await shows(region(page, "Rollout"), /Waiting.*revision 2 waits.*0 of 1 running/);

    const { template } = (await cluster.fleet("world")).spec;
    await release("world", "unwanted", { spec: { paused: true } });
    await button(page, "Discard change").click();
    await shows(dialog().getByRole("deletion"), "value: unwanted");
    await dialog().getByRole("button", { name: "Discard change" }).click();
    await dialog().waitFor({ state: "detached" });
    expect((await cluster.fleet("world")).spec).toMatchObject({ paused: true, template });

    await release("world", "unwanted", { spec: { paused: true } });
    await cluster.stadion("rollout undo world");
    await cluster.stadion("rollout resume world");
    await shows(region(page, "Rollout"), /Waiting.*revision 2 waits/);
    await cluster.stadion("delete fleet world");
  });

  test("a paused fleet shows what runs and what waits, and Resume releases only what it showed", async () => {
    await rollOut("held", "one");
    await goToFleet("held");
    await button(page, "Pause").click();
    await cluster.stadion("rollout pause held");
    await shows(dialog(), /Pause the rollout.*from not paused to paused/);
    await button(page, "Pause rollout").click();
    await dialog().waitFor({ state: "detached" });
    await eventually(async () => expect(await focused()).toBe("Resume"));

    await release("held", "two", { spec: { paused: true }, image: "example.com/game:v4" });
    await shows(region(page, "Rollout"), /waits until you resume.*game:v4.*1 of 1 running.*Revision 1Current/);
    await go("fleets");
    await shows(page.getByRole("row"), /held.*0\.41 rev\. 1A change waits/);
    await goToFleet("held");
    await button(page, "Resume").click();
    await shows(dialog().getByRole("insertion"), "value: two");
    await release("held", "three", { spec: { paused: true } });
    await expectVoid("Resume rollout", "template has changed");
    const late = { ...(await cluster.fleet("held")).metadata, paused: false, template: "other" };
    expect((await askDashboard(dashboard, "/api/pause", late)).status).toBe(409);
    await shows(page.getByText("A change of the template waits"), "0.41");
    await confirm("Resume", "Resume rollout");
    await cluster.stadion("rollout status held");

    await rollOut("held", "four");
    await cluster.stadion("rollout undo held");
    await shows(
      region(page, "Revisions"),
      /Revision 4.*Changes since revision 3.*Revision 3.*Changes since revision 2/,
    );
    await page.getByText("Changes since revision 2").click();
    await shows(page.getByRole("deletion"), "value: three");
    await shows(page.getByRole("insertion"), "value: four");
    await cluster.stadion("delete fleet held");
  });

  test("the dialogs of a canary outlast its changes, and the focus stays in the card", async () => {
    await rollOut("tried", "1", { spec: CANARY });
    await release("tried", "2", { spec: CANARY });
    await goToFleet("tried");
    await shows(region(page, "Canary"), /10% of matchesCurrentUntil promoted · started/);
    await shows(region(page, "Rollout"), /Awaiting promotion.*waiting to be promoted/);
    expect(await page.getByRole("main").textContent()).not.toContain("Paused");
    await button(page, "Promote").click();
    await cluster.stadion("rollout promote tried");
    await shows(dialog(), "gets 30% of new matches");
    await expectVoid("Promote revision", "step or abort has changed");
    await shows(region(page, "Canary"), "30% of matchesCurrent");
    await button(page, "Abort").click();
    await cluster.stadion("rollout abort tried");
    await expectVoid("Abort rollout", "step or abort has changed");
    await confirm("Promote anyway", "Promote revision");
    await confirm("Abort", "Abort rollout");
    await button(page, "Abort").waitFor({ state: "detached" });
    await eventually(async () => expect(await focused()).toBe("Rollout"));

    await button(page, "Roll back").click();
    await release("tried", "3", { spec: CANARY, game: CRASHING });
    await expectVoid("Roll back fleet", "template has changed");
    await shows(page.getByRole("main"), "Revision 3 is blocked");
    await button(page, "Promote anyway").click();
    await shows(dialog(), "cannot start");
    await page.getByLabel("Skip all remaining steps").check();
    await button(page, "Promote revision").click();
    await shows(region(page, "Canary"), /10% of matchesSkipped.*30% of matchesSkipped.*50% of matchesSkipped/);
    await cluster.stadion("delete fleet tried");
  });

  test("Roll back stays open, and still works, when the rollout becomes blocked", async () => {
    await rollOut("undone", "1");
    await release("undone", "2", { spec: { replicas: 0 }, game: CRASHING });
    await goToFleet("undone");
    await shows(region(page, "Revisions"), /Revision 2.*Current/);
    await button(page, "Roll back").click();
    await cluster.stadion("scale fleet undone --replicas 1");
    await shows(dialog(), /phase has changed from \w+ to Blocked/);
    await button(page, "Roll back fleet").click();
    await shows(region(page, "Revisions"), /Revision 3.*Current/);
    await dialog().waitFor({ state: "detached" });
    expect(await page.evaluate("document.activeElement === document.body")).toBe(false);
    await cluster.stadion("delete fleet undone");
  });

  test("the Allocate form keeps its fields, and its dry run says what Allocate does", async () => {
    const launch = { when: "Allocated", parameters: [{ name: "MAP" }] };
    await rollOut("asked", "1", { spec: { replicas: 2 }, game: { launch } });
    const [request, dryRun] = [region(page, "Request"), region(page, "Dry run")];
    await go("allocate?namespace=default&fleet=other");
    await page.getByLabel("Match ID").waitFor();
    await go("allocate?namespace=default&fleet=asked");
    await page.getByLabel("Match ID").fill("duel ");
    await page.getByLabel("MAP").fill("harbor");
    await button(page, "Allocate").click();
    await request.getByRole("link").click();
    await region(page, "Details").getByText("duel", { exact: true }).waitFor();
    await page.goBack();
    expect(await page.getByLabel("MAP").inputValue()).toBe("harbor");
    await shows(dryRun, "This match is already on");
    await button(page, "Allocate").click();
    await shows(request, "The match is already on");
    await cluster.stadion("match end duel");
    await button(page, "Dry run").click();
    await shows(dryRun, "this match has ended");
    await button(page, "Allocate").click();
    await shows(request, "this match has ended");
    await page.getByLabel("Match ID").fill("");
    expect(await request.getByRole("status").count()).toBe(0);

    await page.getByLabel("MAP").focus();
    await cluster.stadion("delete fleet asked");
    await shows(request, "Fleet asked no longer exists");
    await rollOut("asked", "2", { game: { launch: { when: "Allocated" } } });
    await shows(request, "MAP is no longer declared");
    await page.keyboard.press("End");
    await page.keyboard.type("2");
    expect(await page.getByLabel("MAP").inputValue()).toBe("harbor2");
    await shows(dryRun, "launch parameter MAP must be declared");
    await go("overview");
    await go("allocate?namespace=default&fleet=aksed");
    await shows(dryRun, /has no fleet aksed. It has .*asked/);
    await cluster.stadion("delete fleet asked");
  });

  test.skipIf(process.platform === "win32")("a silent connection shows, and leaves a result unknown", async () => {
    await release("quiet", "1", { spec: { replicas: 0 } });
    await page.setViewportSize({ width: 1000, height: 400 });
    await goToFleet("quiet");
    await button(page, "Scale").click();
    await page.keyboard.type("1");
    const banner = page.getByRole("alert").filter({ hasText: "Disconnected" });
    process.kill(dashboard.pid, "SIGSTOP");
    try {
      const shown = banner.waitFor({ timeout: 15_000 });
      await page.keyboard.press("Enter");
      await page.keyboard.press("Escape");
      await shown;
      await shows(dialog(), "the result is unknown");
      await button(page, "Close").click();
      await page.evaluate("scrollTo(0, 10000)");
      expect(await page.evaluate("scrollY")).toBeGreaterThan(400);
      expect((await banner.boundingBox())?.y).toBeGreaterThanOrEqual(0);
      for (const action of ["Scale", "Delete", "Pause"]) expect(await button(page, action).isDisabled()).toBe(true);
    } finally {
      process.kill(dashboard.pid, "SIGCONT");
    }
    await banner.waitFor({ state: "detached" });
    expect(await button(page, "Scale").isEnabled()).toBe(true);
    await eventually(async () => expect((await cluster.fleet("quiet")).spec.replicas).toBe(1));
  });

  test("no page names a socket while the cluster is stopped", async () => {
    await release("stopped", "1", { spec: { replicas: 0 } });
    await goToFleet("stopped");
    await button(page, "Scale").click();
    await cluster.stop();
    await expectVoid("Scale fleet", "disconnected");
    await shows(page.getByRole("main"), "Not checked: the host");
    for (const route of ["overview", "matches", "ended", "allocate", "fleet?namespace=default&name=stopped"]) {
      await go(route);
      await page.reload();
      await shows(page.getByRole("alert"), "Disconnected");
      await page.getByText("Loading…").waitFor({ state: "detached" });
      expect(await page.getByRole("main").textContent()).not.toMatch(/ENOENT|ECONN|\.sock/);
    }
    const { metadata } = JSON.parse(fleet("stopped"));
    const scale = { ...metadata, namespace: "other", uid: "any", replicas: 1 };
    expect(await (await askDashboard(dashboard, "/api/scale", scale)).text()).toMatch(/^(?!.*sock).*result is unknown/);
  });
});
