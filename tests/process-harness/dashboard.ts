/** Runs `stadion dashboard` and inspects its page. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import axe from "axe-core";
import type { Locator, Page } from "playwright-core";
import { parseAllDocuments } from "yaml";
import type { GameServer, GameServerStatus } from "#api/agones/gameserver/gameserver.ts";
import type { ObjectMeta } from "#api/meta/object.ts";
import type { Frame } from "#dashboard/protocol.ts";
import { templateOf } from "#tests/controller-harness/changes.ts";
import { Program } from "./program.ts";

const STADION = join(import.meta.dirname, "..", "..", "tools", "stadion.mjs");

export type DashboardProcess = Program & { readonly url: string };

export async function runDashboard(...flags: readonly string[]): Promise<DashboardProcess> {
  const program = new Program(process.execPath, [STADION, "dashboard", "--no-open", ...flags]);
  while (!program.out.includes("Ctrl-C stops it")) {
    if (!program.isRunning) throw new Error(`the dashboard did not start: ${(await program.ended).err}`);
    await sleep(10);
  }
  return Object.assign(program, { url: /http:\S+/.exec(program.out)?.[0] ?? "" });
}

/** Calls the dashboard as its page does. With a body, it is a POST. */
export async function askDashboard({ url }: DashboardProcess, path: string, body?: object): Promise<Response> {
  const { origin } = new URL(url);
  const cookie = (await fetch(url, { redirect: "manual" })).headers.get("set-cookie")?.split(";")[0] ?? "";
  const request = body && { method: "POST", body: JSON.stringify(body) };
  return fetch(origin + path, { headers: { origin, cookie }, ...request });
}

/** What a page would show now. */
export async function readFrame(dashboard: DashboardProcess, query: string): Promise<Frame> {
  const stream = Readable.fromWeb((await askDashboard(dashboard, `/api/view?${query}`)).body as never);
  for await (const line of createInterface(stream)) {
    stream.destroy();
    return JSON.parse(line.slice("data: ".length));
  }
  throw new Error(`the dashboard sent no frame for ${query}`);
}

interface Role {
  readonly metadata: { readonly name: string };
  readonly rules: readonly Readonly<
    Record<"apiGroups" | "resources" | "verbs", string[]> & { resourceNames?: string[] }
  >[];
}

/** The rules of the chart's two roles for viewers. */
export function viewerRules(): Role["rules"] {
  const install = readFileSync(new URL("../../deploy/manifests/stadion.yaml", import.meta.url), "utf8");
  return parseAllDocuments(install)
    .map((document): Role => document.toJS())
    .flatMap(({ metadata, rules }) => (/^stadion-(cluster-)?viewer$/.test(metadata.name) ? rules : []));
}

export const button = (page: Page, name: string): Locator => page.getByRole("button", { name, exact: true });
export const link = (page: Page | Locator, name: string): Locator => page.getByRole("link", { name, exact: true });
export const region = (page: Page, name: string): Locator => page.getByRole("region", { name, exact: true });

/** Waits until the element contains the text. */
export const shows = (element: Locator, hasText: string | RegExp): Promise<void> =>
  element.filter({ hasText }).first().waitFor();

/** Runs all of axe's rules in the light theme, and the contrast rule in the dark one. */
export async function accessibilityViolations(page: Page): Promise<string[]> {
  if (!(await page.evaluate("'axe' in window"))) await page.evaluate(axe.source);
  const found: string[] = [];
  for (const colorScheme of ["dark", "light"] as const) {
    await page.emulateMedia({ colorScheme });
    const options = { resultTypes: ["violations"], runOnly: colorScheme === "dark" ? ["color-contrast"] : undefined };
    const violations = await page.evaluate<axe.Result[]>(
      `axe.run(${JSON.stringify(options)}).then((run) => run.violations)`,
    );
    found.push(...violations.flatMap(({ id, nodes }) => nodes.map(({ html }) => `${colorScheme}: ${id}: ${html}`)));
  }
  return found;
}

/** A Ready server of fleet `arena`, for API servers that have no controller. */
export const storedServer = (metadata: ObjectMeta, status: GameServerStatus = {}): GameServer => ({
  apiVersion: "agones.dev/v1",
  kind: "GameServer",
  metadata: { namespace: "default", labels: { "agones.dev/fleet": "arena" }, ...metadata },
  spec: { ...templateOf("1").spec, container: "game" },
  status: {
    state: "Ready",
    nodeName: "node-0",
    address: "192.0.2.1",
    ports: [{ name: "play", port: 7000 }],
    ...status,
  },
});
