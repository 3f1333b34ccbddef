/** `examples/browser-game` as its players and its guide use it, on any cluster. */
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { connect } from "node:tls";
import type { Browser, Page } from "playwright-core";
import { expect } from "vitest";
import { WebSocket } from "ws";
import { selfSignedCertificate } from "#net/tls/self-signed.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { blocksOf } from "./tutorial.ts";

const ROOT = join(import.meta.dirname, "..", "..");
export const BROWSER_GAME: string = join(ROOT, "examples", "browser-game");
/** The game's close code for a ticket without a seat. */
export const REFUSED = 4000;
const WAIT_MS = 60_000;

/** The `sh` blocks in a section of the guide. */
export function guideCommands(heading: string): string[] {
  const sections = readFileSync(join(ROOT, "docs", "guides", "browser-games.md"), "utf8").split(/^## /m);
  return blocksOf(sections.find((section) => section.startsWith(`${heading}\n`)) ?? "", "sh");
}

/** Writes `tls.crt` and `tls.key`. */
export async function writeCertificate(folder: string, commonName: string): Promise<void> {
  const { key, certificate } = await selfSignedCertificate({ commonName, names: ["play.example.com"], clock });
  writeFileSync(join(folder, "tls.key"), key);
  writeFileSync(join(folder, "tls.crt"), certificate);
}

/** The common name of the certificate that a new connection gets. */
export async function servedCertificate(host: string, port: number): Promise<unknown> {
  const socket = connect({ host, port, rejectUnauthorized: false });
  try {
    await once(socket, "secureConnect", { signal: AbortSignal.timeout(5000) });
    return socket.getPeerCertificate().subject.CN;
  } finally {
    socket.destroy();
  }
}

/** Presents a ticket. Resolves with the game's close code, or with "admitted". */
export async function presentTicket(url: string, ticket: string): Promise<number | "admitted"> {
  const socket = new WebSocket(url, { rejectUnauthorized: false });
  await once(socket, "open");
  socket.send(ticket);
  return new Promise<number | "admitted">((resolve) => {
    socket.on("close", resolve).on("message", () => resolve("admitted"));
  }).finally(() => socket.terminate());
}

/** Two tabs that play each other. */
export class Players implements AsyncDisposable {
  /** During a match, the first one has the first move. */
  readonly pages: Page[];
  /** The URL of every WebSocket that the tabs have opened, so a reconnection shows here. */
  readonly connections: string[] = [];
  #moves = 0;

  private constructor(pages: Page[]) {
    this.pages = pages;
    for (const page of pages) page.on("websocket", (socket) => this.connections.push(socket.url()));
  }

  static async meet(browser: Browser, url: string): Promise<Players> {
    const context = await browser.newContext({ ignoreHTTPSErrors: true, reducedMotion: "reduce" });
    context.setDefaultTimeout(WAIT_MS);
    const players = new Players([await context.newPage(), await context.newPage()]);
    for (const page of players.pages) await page.goto(url);
    await players.#untilStarted();
    return players;
  }

  /** What the matchmaker gave the first player. */
  async match(): Promise<{ readonly name: string; readonly ticket: string }> {
    return JSON.parse(await this.pages[0]!.evaluate("sessionStorage.match"));
  }

  /** Each player stacks discs in one column, so the seventh move wins. Waits until both have seen the move. */
  async move(): Promise<void> {
    const side = this.#moves++ % 2;
    await this.pages[side]!.getByRole("button", { name: `Column ${side + 1}` }).click();
    for (const page of this.pages)
      await page
        .locator(".disc")
        .nth(this.#moves - 1)
        .waitFor();
  }

  async finish(): Promise<void> {
    while (this.#moves < 7) await this.move();
    expect(await this.#statuses()).toEqual(["You win!", "You lose"]);
  }

  async playAgain(): Promise<void> {
    for (const page of this.pages) await page.getByRole("button", { name: "Play again" }).click();
    await this.#untilStarted();
  }

  async #untilStarted(): Promise<void> {
    for (const page of this.pages) await page.getByText(/^(Your|Their) turn$/).waitFor();
    if ((await this.#statuses())[1] === "Your turn") this.pages.reverse();
    this.#moves = 0;
  }

  #statuses(): Promise<(string | null)[]> {
    return Promise.all(this.pages.map((page) => page.getByRole("status").textContent()));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.pages[0]!.context().close();
  }
}
