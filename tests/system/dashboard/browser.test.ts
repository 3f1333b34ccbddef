/**
 * The dashboard in Chromium, on a local cluster with real games. The tests run in order and share one page.
 * @module-tag slow
 */
import { createSocket } from "node:dgram";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Browser, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { parse } from "yaml";
import { hasChromium, startChromium } from "#tests/process-harness/chromium.ts";
import { STADION, useCluster } from "#tests/process-harness/cluster.ts";
import {
  accessibilityViolations,
  button,
  type DashboardProcess,
  link,
  region,
  runDashboard,
  shows,
} from "#tests/process-harness/dashboard.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { writeProgram } from "#tests/process-harness/games.ts";
import { fleet } from "#tests/process-harness/manifests.ts";
import { onPath } from "#tests/process-harness/on-path.ts";
import { Program, run } from "#tests/process-harness/program.ts";

const MARKUP = "<b id=markup>it's $HOME</b>";
const GAME = { health: { disabled: true }, counters: { rooms: { count: 1, capacity: 4 } } };

describe.skipIf(!hasChromium)("the dashboard", () => {
  const cluster = useCluster("--no-quick-start");
  const errors: string[] = [];
  let browser: Browser;
  let page: Page;
  let dashboard: DashboardProcess;
  let match = "";

  const apply = (input: string) => cluster.stadion("apply -f -", { input });
  const go = (route: string) => page.goto(`${new URL(dashboard.url).origin}/#/${route}`);
  const sees = (text: string | RegExp) => shows(page.getByRole("main"), text);
  const expectAccessible = async () => expect(await accessibilityViolations(page)).toEqual([]);
  const allocated = async () => (await cluster.gameServers()).filter(({ status }) => status?.state === "Allocated");
  const copied = async (label: string): Promise<string> => {
    await button(page, label).click();
    return page.evaluate("navigator.clipboard.readText()");
  };

  beforeAll(async () => {
    [browser, dashboard] = await Promise.all([startChromium(), runDashboard("--data-dir", cluster.dataDir)]);
    page = await browser.newPage({ permissions: ["clipboard-read", "clipboard-write"] });
    page.on("pageerror", ({ message }) => errors.push(message));
    page.on(
      "console",
      (message) => /Content.Security.Policy|Trusted/.test(message.text()) && errors.push(message.text()),
    );
  });
  afterEach(() => expect(errors.splice(0)).toEqual([]));
  afterAll(() => Promise.all([browser.close(), dashboard[Symbol.asyncDispose]()]));

  test("signs in only through the printed URL, and removes the token from the address bar", async () => {
    await go("overview");
    await sees("Not signed in");
    await page.goto(dashboard.url);
    await sees("No fleets yet");
    expect(page.url()).not.toContain("token");
  });

  test("shows new fleets live, and a problem with its cause", async () => {
    await apply(`${fleet("arena", GAME)}\n---\n${fleet("broken", { image: "example.com/missing:1" })}`);
    await link(page, "Ready 1 of 2 servers").waitFor();
    await shows(region(page, "Matches"), /Cause: Broken build.*example.com\/missing:1/);
    expect(await region(page, "Fleets").getByRole("link").allTextContents()).toEqual(["broken", "arena"]);
    await expectAccessible();
  });

  test("scales a fleet with the keyboard, while its size changes", async () => {
    await link(page, "arena").press("Enter");
    await button(page, "Scale").press("Enter");
    await page.getByLabel("Replicas").waitFor();
    await cluster.stadion("scale fleet arena --replicas 0");
    await shows(page.getByRole("dialog"), "from 1 to 0");
    await page.keyboard.type("2");
    await page.keyboard.press("Enter");
    await shows(region(page, "Servers by node"), "2 Ready");
    await shows(region(page, "Counters and lists"), "2 of 8");
    expect((await cluster.fleet("arena")).spec.replicas).toBe(2);
  });

  test("explains a request without allocating, then allocates", async () => {
    await link(page.getByRole("main"), "Allocate").click();
    await page.getByLabel("Counter").fill("rooms");
    await page.getByLabel("Min. available").fill("4");
    await shows(region(page, "Dry run"), /No server matches.*fleet=arena removed 1.*minAvailable=4 removed 2/);
    await button(page, "Add fallback selector").click();
    await shows(region(page, "Dry run"), "selectors[1]: 2 of 3 servers");
    expect(parse(await copied("Copy as YAML")).spec.selectors[0].counters).toEqual({ rooms: { minAvailable: 4 } });
    expect(await allocated()).toEqual([]);
    await button(page, "Allocate").click();
    match = (await page.getByRole("status").getByRole("link").textContent()) ?? "";
    expect(await allocated()).toMatchObject([{ metadata: { name: match } }]);
    await expectAccessible();
  });

  test("accepts an allocation request as YAML, and shell-quotes it in the curl command", async () => {
    await button(page, "Edit as YAML").click();
    const spec = { selectors: [{ gameServerState: "Allocated" }], metadata: { annotations: { note: MARKUP } } };
    await page.getByLabel("Request YAML").fill(JSON.stringify({ spec }));
    await shows(region(page, "curl"), "$HOME");
    if (onPath("curl")) await run("sh", ["-c", await copied("Copy as curl")]);
    else await button(page, "Allocate").click();
    await eventually(async () => expect(await allocated()).toMatchObject([{ metadata: spec.metadata }]));
  });

  test("keeps the YAML and the scroll position after Back, and names a selector that is not valid", async () => {
    const text = await page.getByLabel("Request YAML").inputValue();
    await page.setViewportSize({ width: 360, height: 400 });
    await go("overview");
    await region(page, "Fleets").waitFor();
    await page.evaluate("scrollTo(0, 300)");
    await go("allocate?namespace=default");
    expect(await page.getByLabel("Request YAML").inputValue()).toBe(text);
    expect(await page.evaluate("scrollY")).toBe(0);
    await button(page, "Discard YAML edits").click();
    await page.getByLabel("Label selector").first().fill("mode in");
    await shows(region(page, "Dry run"), "Label selector of selectors[0]");
    await page.goBack();
    await eventually(async () => expect(await page.evaluate("scrollY")).toBe(300));
    await page.setViewportSize({ width: 1280, height: 720 });
    await go("matches?state=Failed");
    await sees(/^Matches(None known to have|0) failed/);
    await go("overview");
  });

  test("finds a server, and shows its address, timeline, live log, events and YAML as text", async () => {
    await page.getByRole("main").press("/");
    await page.keyboard.type("arena allocated");
    await sees(/^Servers1 server/);
    await link(page, match).click();
    const { status } = await cluster.server(match, "Allocated");
    const port = status?.ports?.[0]?.port;
    expect(await copied("Copy address")).toBe(`${status?.address}:${port}`);
    await shows(region(page, "Timeline"), /Scheduled.*Ready.*Allocated/);
    await shows(region(page, "Log"), "Listening on UDP");
    await using socket = createSocket("udp4");
    socket.send("WATCH", port, "127.0.0.1");
    await shows(region(page, "Log"), MARKUP);
    await expectAccessible();
    await link(page, "Events").click();
    await shows(page.getByRole("table"), "Allocated");
    await link(page, "Metadata").click();
    await shows(page.getByRole("table"), MARKUP);
    expect(await page.locator("#markup").count()).toBe(0);
    await link(page, "YAML").click();
    await page.reload();
    expect(parse(await copied("Copy YAML")).metadata.annotations.note).toBe(MARKUP);
  });

  test("shows a rollout that waits for a match, and the autoscaler's decision", async () => {
    const spec = { fleetName: "arena", policy: { type: "Buffer", buffer: { bufferSize: 1, maxReplicas: 5 } } };
    const autoscaler = {
      apiVersion: "autoscaling.agones.dev/v1",
      kind: "FleetAutoscaler",
      metadata: { name: "buffer" },
      spec: { ...spec, behavior: { scaleToZero: true } },
    };
    await apply(
      `${fleet("arena", { ...GAME, replicas: 2, labels: { version: "2" } })}\n---\n${JSON.stringify(autoscaler)}`,
    );
    await link(page, "arena").click();
    await shows(region(page, "Rollout"), /1 of 2 running.*Current.*1 Ready.*Old.*1 Allocated(?!,)/);
    await shows(region(page, "Autoscaler"), /2 servers.*plus a buffer of 1.*Scales to zero.*stabilization window/);
    await shows(region(page, "Allocation rate"), /Per minute [12]/);
    await expectAccessible();
  });

  test("lists a crashed server under ended servers with its exit code and kept log", async () => {
    const servers = await cluster.servers("arena", 2, ["Ready", "Allocated"]);
    const idle = servers.find(({ status }) => status?.state === "Ready");
    await using socket = createSocket("udp4");
    socket.send("CRASH 3", idle?.status?.ports?.[0]?.port, "127.0.0.1");
    await go("ended?state=Failed");
    await page.getByRole("cell", { name: "3", exact: true }).waitFor();
    await expectAccessible();
    await link(page, idle?.metadata.name ?? "").click();
    await shows(page.getByRole("alert"), "The game crashed");
    await sees("This is its kept log");
    await shows(region(page, "Log"), "Listening on UDP");
  });

  test("shows a crashed match with its escaped output, and a cordoned node, on the overview", async () => {
    const command = ["/bin/sh", "-c", `echo '${MARKUP.replace("'", "")}\x1b[2J\u202eשלום'; exec sleep 1000`];
    await cluster.stadion(["run", "--name", "fragile", "--ready-on-log", "markup", "--", ...command]);
    const name = (await cluster.stadion("allocate fragile -o name")).trim().replace("gameservers/", "");
    await go("servers?fleet=fragile");
    await shows(page.getByRole("row"), /Allocated.*rev\. 1/);
    process.kill(await cluster.pid(name), "SIGKILL");
    const { items } = await cluster.get<{ items: { metadata: { name: string } }[] }>("/api/v1/nodes");
    const cordon = (unschedulable: boolean) =>
      apply(
        JSON.stringify({
          apiVersion: "v1",
          kind: "Node",
          metadata: { name: items[0]?.metadata.name },
          spec: { unschedulable },
        }),
      );
    await cordon(true);
    await go("overview");
    await shows(region(page, "Failed matches"), new RegExp(`SIGKILL.*${name}.*<b id=markup>`));
    await shows(region(page, "Failed matches"), "\\x1b[2J\\u202eשלום");
    await shows(region(page, "Leaving nodes"), "cordoned");
    expect(await page.locator("#markup").count()).toBe(0);
    await expectAccessible();
    await cordon(false);
    await link(page, "Fleets").click();
    await sees("Failed matches");
    await expectAccessible();
    await cluster.stadion("delete fleet fragile");
  });

  test("ends a match, and deletes a fleet, only after confirmation", async () => {
    await go(`server?namespace=default&name=${match}`);
    await shows(page.getByRole("heading"), match);
    await button(page, "Delete").click();
    await shows(page.getByRole("dialog"), "ends the match");
    await button(page, "Delete server").click();
    await expectAccessible();
    await cluster.server(match, "Allocated");
    await page.getByLabel("End the match").check();
    await button(page, "Delete server").click();
    await sees("The GameServer or its owner was deleted");

    await link(page, "arena").click();
    await button(page, "Delete").click();
    await page.getByLabel("End every match").check();
    await button(page, "Delete fleet").click();
    await cluster.servers("arena", 0);
  });

  test("promotes, pauses, resumes and aborts a canary, escapes revision text, and rolls back", async () => {
    const release = (env: string) => {
      const { metadata, spec, ...type } = JSON.parse(fleet("duels", { ...GAME, env: [{ name: "NOTE", value: env }] }));
      const annotations = { "kubernetes.io/change-cause": `cause ${env}` };
      const strategy = { canary: { steps: [{ weight: 10 }, { weight: 50, minMatches: 20 }] } };
      return apply(JSON.stringify({ ...type, metadata: { ...metadata, annotations }, spec: { ...spec, strategy } }));
    };
    const confirm = async (label: string, confirmation: string) => {
      await button(page, label).click();
      await button(page, confirmation).click();
    };
    await release("first");
    await cluster.stadion("rollout status duels");
    await release(MARKUP);
    await go("fleet?namespace=default&name=duels");
    await shows(region(page, "Canary"), /10% of matchesCurrentUntil promoted.*Stable, revision 1/);
    await confirm("Promote", "Promote revision");
    await shows(region(page, "Canary"), "0 of 20 matches");
    await confirm("Pause", "Pause rollout");
    await confirm("Resume", "Resume rollout");
    await confirm("Abort", "Abort rollout");
    await shows(region(page, "Revisions"), /Revision 2.*Aborted.*cause <b id=markup>/);
    await sees("Revision 1 is serving new matches");
    expect(await page.getByRole("main").getByRole("button").first().textContent()).toBe("Roll back to revision 1");
    expect(await region(page, "Rollout").getByRole("button").first().textContent()).toBe("Roll back");
    for (const view of ["ended", "allocate"]) {
      await go(view);
      await sees("Revision 1 is serving new matches in fleet duels");
      await expectAccessible();
    }
    for (const view of ["overview", "fleets", "servers?fleet=duels", "fleet?namespace=default&name=duels"]) {
      await go(view);
      await sees(/Revision 1 is serving|rev\. 1, serving/);
    }
    await page.getByText("Changes since revision 1").click();
    await shows(page.getByRole("insertion"), MARKUP);
    expect(await page.locator("#markup").count()).toBe(0);
    await expectAccessible();
    await button(page, "Roll back").click();
    await shows(page.getByRole("dialog").getByRole("insertion"), "value: first");
    await button(page, "Roll back fleet").click();
    await shows(region(page, "Revisions"), /Revision 3.*Current.*Undo to revision 1: cause first/);
    await cluster.stadion("delete fleet duels");
    await go("overview");
  });

  test("reconnects after the cluster restarts", async () => {
    await cluster.stop();
    await shows(page.getByRole("alert"), "Disconnected");
    await cluster.start("--no-quick-start");
    await apply(fleet("later", { replicas: 0 }));
    await link(page, "later").waitFor();
    expect(await region(page, "Fleets").textContent()).not.toContain("Unknown");
    await page.getByRole("alert").waitFor({ state: "detached" });
  });

  test("reports a busy port, and stops at Ctrl-C with a page open", async () => {
    const second = await cluster.tryStadion(`dashboard --no-open --port ${new URL(dashboard.url).port}`);
    expect(second).toMatchObject({ code: 2, err: expect.stringContaining("EADDRINUSE") });
    dashboard.ctrlC();
    expect(await dashboard.ended).toMatchObject({ code: 0, err: "" });
    await shows(page.getByRole("alert"), "Disconnected");
    await shows(region(page, "Fleets"), /laterUnknown/);
  });

  test("opens the browser, and offers no actions with --read-only", async () => {
    const opened = join(cluster.home, "opened");
    for (const name of ["xdg-open", "open"])
      writeProgram(join(cluster.home, name), `#!/bin/sh\necho "$1" > '${opened}'`);
    const args = [STADION, "--data-dir", cluster.dataDir, "dashboard", "--read-only", "-n", "default"];
    await using _ = new Program(process.execPath, args, { env: { PATH: `${cluster.home}:${process.env.PATH}` } });
    await page.goto(await eventually(() => new URL(readFileSync(opened, "utf8")).href));
    await sees("in namespace default");
    await link(page, "later").click();
    await sees("Rollout");
    expect(await page.getByRole("main").getByRole("button").count()).toBe(0);
  });
});
