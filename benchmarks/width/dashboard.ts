/** A cluster's dashboard and a browser, which start when a row needs them. */
import type { Browser, Page } from "playwright-core";
import { startChromium } from "#tests/process-harness/chromium.ts";
import { type DashboardProcess, readFrame } from "#tests/process-harness/dashboard.ts";
import { Program } from "#tests/process-harness/program.ts";
import { interruptOnExit, until } from "../cluster.ts";
import { STADION } from "./command.ts";
import { totalUsage, type Usage, usageOf } from "./usage.ts";

const TIMEOUT_MS = 120_000;
const IS_SHOWN = `!["Not found", "Loading…", undefined].includes(document.querySelector("main h1")?.textContent)`;

const go = (tab: Page, view: string, query: string): Promise<unknown> =>
  tab.evaluate(`location.hash = ${JSON.stringify(`#/${view}?namespace=default&${query}`)}`);

async function launch(dataDir: string): Promise<DashboardProcess> {
  const program = new Program(process.execPath, [STADION, "dashboard", "--no-open", "--data-dir", dataDir]);
  interruptOnExit(program.pid, program.ended);
  await until(async () => program.out.includes("Ctrl-C") || !program.isRunning, TIMEOUT_MS);
  if (!program.isRunning) throw new Error(`the dashboard did not start: ${program.err}`);
  return Object.assign(program, { url: /http:\S+/.exec(program.out)?.[0] ?? "" });
}

export class Dashboard {
  readonly #dataDir: string;
  #server: DashboardProcess | undefined;
  #browser: Browser | undefined;
  #tab: Page | undefined;

  constructor(dataDir: string) {
    this.#dataDir = dataDir;
  }

  /** Resolves once its caches are full. */
  async start(): Promise<Usage> {
    this.#server ??= await launch(this.#dataDir);
    const server = this.#server;
    // The page of an unknown match waits for the history too.
    const query = "view=match&namespace=default&name=absent";
    await until(async () => (await readFrame(server, query)).view.type !== "loading", TIMEOUT_MS);
    return totalUsage(server.pid);
  }

  load(view: string, query: string, times: number): Promise<Usage> {
    const server = this.#running;
    return usageOf(server.pid, async () => {
      for (let count = 0; count < times; count++) {
        const shown = (await readFrame(server, `view=${view}&namespace=default&${query}`)).view;
        if (shown.type !== view) throw new Error(`the page is ${JSON.stringify(shown).slice(0, 200)}`);
      }
    });
  }

  /** Signs in, and goes to a page that shows nothing. */
  async openTab(): Promise<void> {
    this.#browser ??= await startChromium();
    if (!this.#tab) {
      this.#tab = await this.#browser.newPage();
      await this.#tab.goto(this.#running.url);
    }
    await go(this.#tab, "server", "name=absent");
    await this.#tab.getByRole("heading", { name: "Not found" }).waitFor({ timeout: TIMEOUT_MS });
  }

  /** Returns the CPU time of the page's main thread, and the size of its JavaScript heap. */
  async render(view: string, query: string, typed = ""): Promise<Usage> {
    const tab = this.#tab;
    if (!tab) throw new Error("no tab is open");
    const session = await tab.context().newCDPSession(tab);
    await session.send("Performance.enable", { timeDomain: "threadTicks" });
    await go(tab, view, query);
    await until(() => tab.evaluate<boolean>(IS_SHOWN), TIMEOUT_MS);
    for (const key of typed) {
      await tab.getByRole("searchbox").focus();
      await Promise.all([tab.waitForResponse(/api\/view/), tab.keyboard.type(key)]);
    }
    await tab.evaluate("new Promise((painted) => requestAnimationFrame(() => setTimeout(painted)))");
    const { metrics } = await session.send("Performance.getMetrics");
    await session.detach();
    await go(tab, "server", "name=absent");
    const metric = (wanted: string): number => metrics.find(({ name }) => name === wanted)?.value ?? Number.NaN;
    return { cpuMs: 1000 * metric("TaskDuration"), peakMb: metric("JSHeapTotalSize") / 2 ** 20 };
  }

  async stop(): Promise<void> {
    await this.#browser?.close();
    await this.#server?.[Symbol.asyncDispose]();
    [this.#server, this.#browser, this.#tab] = [undefined, undefined, undefined];
  }

  get #running(): DashboardProcess {
    if (!this.#server) throw new Error("the dashboard has not been started");
    return this.#server;
  }
}
