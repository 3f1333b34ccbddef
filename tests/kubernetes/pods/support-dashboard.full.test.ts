/** The guides for a team and for support, with their own commands and values, and Chromium behind nginx as the visitor. */
import { once } from "node:events";
import { mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import { DASHBOARD_CALLS } from "#tests/access/table.ts";
import { startChromium } from "#tests/process-harness/chromium.ts";
import { accessibilityViolations, button, link, region, shows } from "#tests/process-harness/dashboard.ts";
import { failingFleet } from "#tests/process-harness/failing-game.ts";
import { Nginx } from "#tests/process-harness/nginx.ts";
import { blocksOf } from "#tests/process-harness/tutorial.ts";
import { ROOT } from "../../../tools/images/programs.ts";
import { INSTALL_COMMAND, PodCluster, SYSTEM } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { apiAllocator, fleet, send, untilReady } from "../pod-cluster/games.ts";

/** Chromium resolves this name to loopback by itself. */
const HOST = "games.localhost";
const MATCH = "Halbfinale Köln #2";
const PASSWORD = "swordfish";

const cluster = await PodCluster.connect();
const resources = new AsyncDisposableStack();
/** The reader's working directory. */
const folder = resources.use(mkdtempDisposableSync(join(tmpdir(), "stadion-support-"))).path;
const guide = (name: string): string =>
  readFileSync(join(ROOT, "docs", "guides", `${name}.md`), "utf8").replaceAll("games.example.com", HOST);
const sh = (script: string): Promise<string> => cluster.run(["bash", "-e", "-c", `cd ${folder}\n${script}`]);
const token = (): string => readFileSync(join(folder, "token.txt"), "utf8").trim();
const messages: string[] = [];
let isEmployee = true;
let nginx: Nginx;
let page: Page;

async function serve(host: string, listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, host);
  resources.defer(() => server.close().closeAllConnections());
  await once(server, "listening");
  return `${host}:${(server.address() as AddressInfo).port}`;
}

async function signIn(typed: string): Promise<void> {
  await page.getByLabel("Token").fill(typed);
  await button(page, "Sign in").click();
}

beforeAll(async () => {
  await cluster.reset();
  resources.defer(() => cluster.reset());
  const webhook = await serve(cluster.sandbox.address, async (request, response) => {
    messages.push(await text(request));
    response.end();
  });
  writeFileSync(join(folder, "webhook.txt"), `http://${webhook}/hook\n`);
  await cluster.apply({ apiVersion: "v1", kind: "Namespace", metadata: { name: SYSTEM } });
  const values = [];
  for (const name of ["team", "support-dashboard"]) {
    await sh(blocksOf(guide(name), "sh").find((block) => block.includes("create secret")) ?? "false");
    writeFileSync(join(folder, name), blocksOf(guide(name), "yaml").find((each) => each.includes("Secret:")) ?? "");
    values.push(`--values=${join(folder, name)}`);
  }
  const settings = "agones.ping.install=false,agones.allocator.install=false,stadion.roles.aggregateToView=true";
  await cluster.helm(...INSTALL_COMMAND.slice(1), ...values, `--set=${settings}`);
  await cluster.untilServing();

  const service = await cluster.serviceAddress("stadion-dashboard");
  const sso = await serve("127.0.0.1", (_, response) => void response.writeHead(isEmployee ? 202 : 401).end());
  const [site = ""] = blocksOf(guide("support-dashboard"), "nginx");
  nginx = resources.use(await Nginx.forDashboard(folder, site, service, sso));
  page = await resources.use(await startChromium()).newPage({ ignoreHTTPSErrors: true });
  page.setDefaultTimeout(60_000);
});
afterAll(() => resources.disposeAsync());

test("a visitor finds a failed match by its ID and reads its timeline, and the webhook hears of it", async () => {
  const image = /"image":"([^"]+)"/.exec(JSON.stringify(fleet("example", 1)))?.[1];
  const launch = { when: "Allocated", parameters: [{ name: "PASSWORD", default: "" }] };
  const spec = { health: { disabled: true }, launch };
  await cluster.apply(failingFleet("arena", { replicas: 1, container: { image, command: ["node"] }, spec }));
  await untilReady(cluster, "arena", 1);
  const fields = { matchId: MATCH, parameters: { PASSWORD }, waitSeconds: 50 };
  const match = await apiAllocator(cluster)("arena", fields);
  expect(await cluster.kubectl("get", "gameserver", match.gameServerName, "--output=yaml")).toContain(PASSWORD);

  const session = await page.context().newCDPSession(page);
  let received = "";
  const keep = (data = ""): void => {
    received += Buffer.from(data, "base64").toString();
  };
  await session.send("Network.enable");
  session.on("Network.dataReceived", ({ data }) => keep(data));
  session.on("Network.responseReceived", ({ requestId, response }) => {
    if (!response.url.includes("/api/")) return;
    session.send("Network.streamResourceContent", { requestId }).then(
      ({ bufferedData }) => keep(bufferedData),
      () => {},
    );
  });
  await page.goto(`https://${HOST}:${nginx.port}/#/server?namespace=default&name=${match.gameServerName}`);
  await signIn("not the token");
  await shows(page.getByRole("alert"), "not valid");
  expect(await accessibilityViolations(page)).toEqual([]);
  await signIn(token());
  await shows(region(page, "Parameters"), "PASSWORD");
  await retry(() => send(match, "greet"));
  await shows(region(page, "Log"), "about to greet");
  for (const absent of [
    link(page, "YAML"),
    link(page, "Allocate"),
    button(page, "Show values"),
    button(page, "Delete"),
  ])
    expect(await absent.count()).toBe(0);
  expect(await page.context().cookies()).toMatchObject([{ secure: true, httpOnly: true, sameSite: "Strict" }]);
  await link(page, "Open the match").click();
  await shows(region(page, "Log"), "about to greet");

  await link(page, "Overview").click();
  await send(match, "exit");
  await link(page, "Matches").first().click();
  await page.getByLabel("Search").fill(MATCH);
  await shows(page.getByRole("row"), /Halbfinale.*Failed/);
  await link(page, MATCH).click();
  await shows(region(page, "Timeline"), /Requested.*Allocated.*Loaded.*End/s);
  await shows(page.getByRole("alert"), /crashed.*code 3/);
  await shows(region(page, "Log"), "about to exit");
  await retry(() => expect(messages.join("\n")).toMatch(/arena.*crashed/s), 120_000);
  expect(received).toContain('"parameters":[{"name":"PASSWORD"}]');
  expect(received).not.toMatch(new RegExp(`${PASSWORD}|apiVersion`));
});

test("without the token, or with another host name, every route is refused", async () => {
  const [{ name, value } = { name: "", value: "" }] = await page.context().cookies();
  const statuses = async (host: string, cookie: string): Promise<string[]> => {
    const calls = Object.keys(DASHBOARD_CALLS).map((route) => {
      const [method, path] = route.split(" ");
      const headers = [`Host: ${host}`, `Origin: https://${host}`, `Cookie: ${cookie}`].map((each) => `-H '${each}'`);
      const url = `https://127.0.0.1:${nginx.port}${path}?view=overview`;
      return `curl -sk --noproxy '*' -m 20 -o /dev/null -w '%{http_code} ' -X ${method} ${headers.join(" ")} '${url}'`;
    });
    return [...new Set((await sh(calls.join("\n"))).trim().split(" "))];
  };
  expect(await statuses(HOST, "")).toEqual(["401"]);
  expect(await statuses("other.localhost", `${name}=${value}`)).toEqual(["403"]);
  isEmployee = false;
  expect(await statuses(HOST, `${name}=${value}`)).toEqual(["401"]);
  isEmployee = true;
});

test("the token is in no log or manifest", async () => {
  const log = nginx.log();
  expect(log).toContain("POST /api/sign-in");
  const own = await cluster.kubectl("logs", `--namespace=${SYSTEM}`, "deployment/stadion-dashboard");
  const manifest = await cluster.helm("get", "all", "stadion");
  expect(manifest).toContain("stadion-dashboard");
  for (const each of [log, own, manifest]) expect(each.includes(token())).toBe(false);
});

test("its service account reads only the game namespaces, and changes nothing", async () => {
  const account = `--as=system:serviceaccount:${SYSTEM}:stadion-dashboard`;
  const can = async (action: string): Promise<string> =>
    (await sh(`kubectl auth can-i ${account} ${action} || true`)).trim();
  expect(await can("list gameservers -n default")).toBe("yes");
  for (const action of [
    ...["list gameservers --all-namespaces", `list pods -n ${SYSTEM}`, "list nodes", "get secrets -n default"],
    ...["patch fleets -n default", "delete gameservers -n default", "create gameserverallocations -n default"],
    "create gameserverallocations --subresource endmatch -n default",
  ])
    expect(await can(action), action).toBe("no");
});

test("changing or deleting the Secret signs the visitor out, and a short token starts no dashboard", async () => {
  const inSystem = (...args: string[]): Promise<string> => cluster.kubectl(`--namespace=${SYSTEM}`, ...args);
  const store = (): Promise<string> =>
    sh(
      `kubectl create secret generic stadion-dashboard -n ${SYSTEM} --from-file token=token.txt --dry-run=client -o yaml | kubectl apply -f -`,
    );
  const untilSignedOut = (): Promise<void> => page.getByLabel("Token").waitFor({ timeout: 180_000 });
  const old = token();
  await sh("openssl rand -hex 32 > token.txt");
  await store();
  await untilSignedOut();
  await signIn(old);
  await shows(page.getByRole("alert"), "not valid");
  await signIn(token());
  await shows(region(page, "Timeline"), "Allocated");

  await inSystem("delete", "secret", "stadion-dashboard");
  await untilSignedOut();

  writeFileSync(join(folder, "token.txt"), "short");
  await store();
  await inSystem("delete", "pods", "--selector=agones.dev/role=dashboard");
  await retry(async () => expect(await inSystem("logs", "deployment/stadion-dashboard")).toContain("but has 5"));
});
