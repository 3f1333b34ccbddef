/**
 * Local mode's page in a real browser. It shows the current GameServer, and its buttons change it.
 * @module-tag slow
 * @module-tag full
 */
import { mkdtempSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, inject, test } from "vitest";
import { hasChromium, startChromium } from "#tests/process-harness/chromium.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { type Sdk, SdkServerProgram } from "#tests/process-harness/sdk-server.ts";

const HOSTILE = "<img src=x onerror=document.title='taken'>";
const MANIFEST = `
kind: GameServer
metadata: { name: duel, namespace: games, annotations: { note: "${HOSTILE}", player: "\\e[2J\\u202eשלום" } }
status:
  state: Ready
  counters: { rooms: { count: 1, capacity: 9223372036854775807 } }
  lists: { players: { capacity: 3, values: [ann] } }
`;

describe.skipIf(!hasChromium)("the page of local mode", () => {
  let browser: Browser;
  let program: SdkServerProgram;
  let sdk: Sdk;
  let page: Page;
  const pageErrors: string[] = [];

  beforeAll(async () => {
    const file = join(mkdtempSync(join(inject("runFolder"), "page-")), "server.yaml");
    writeFileSync(file, MANIFEST);
    program = new SdkServerProgram([
      "--local",
      "--grpc-port=0",
      "--http-port=0",
      "--feature-gates=PlayerTracking=true",
      "-f",
      file,
    ]);
    browser = await startChromium();
    sdk = await program.client();
    page = await browser.newPage();
    page.on("pageerror", (error) => pageErrors.push(error.message));
    page.on("console", (message) => {
      // The browser itself logs a rejected request.
      if (message.type() === "error" && !message.text().startsWith("Failed to load resource"))
        pageErrors.push(message.text());
    });
    await page.goto(`http://localhost:${(await program.ports()).httpPort}/`);
  });

  afterAll(async () => {
    await browser?.close();
    await program?.[Symbol.asyncDispose]();
  });

  const shows = (role: "status" | "alert" | "heading", text: string) =>
    page.getByRole(role).filter({ hasText: text }).first().waitFor();
  const region = (name: string) => page.getByRole("region", { name });
  const status = async () => (await sdk.getGameServer()).status;
  const press = (name: string) => page.getByRole("button", { name, exact: true }).click();

  test("shows the GameServer, and escapes its text", async () => {
    await shows("heading", "games/duel");
    await shows("status", "Ready");
    await region("Annotations").getByText(HOSTILE).waitFor();
    await region("Annotations").getByText("\\x1b[2J\\u202eשלום").waitFor();
    await region("Counters").getByText("1 of 9223372036854775807").waitFor();
    await region("Lists").getByText("1 of 3").waitFor();
    expect(await page.title()).toBe("duel · Ready");
  });

  test("the Allocate button allocates, and the game's changes appear without a reload", async () => {
    await press("Allocate");
    await shows("status", "Allocated");
    expect((await status())?.state).toBe("Allocated");
    await sdk.ready();
    await shows("status", "Ready");
    await region("Changes").getByText('status.state: "Allocated" → "Ready"').waitFor();
  });

  test("the Set label button sets an SDK label", async () => {
    await page.getByLabel("label key").fill("mode");
    await page.getByLabel("label value").fill("duel");
    await press("Set label");
    await region("Labels").getByText("agones.dev/sdk-mode").waitFor();
    expect(Object.fromEntries((await sdk.getGameServer()).objectMeta?.labelsMap ?? [])).toEqual({
      "agones.dev/sdk-mode": "duel",
    });
  });

  test("changes a counter and a list, and shows the error for an out-of-range count", async () => {
    await press("increment rooms");
    await region("Counters").getByText("2 of 9223372036854775807").waitFor();
    await page.getByLabel("value for players").fill("ben");
    await region("Lists").getByRole("button", { name: "Add" }).click();
    await press("remove ann");
    await region("Lists").getByRole("button", { name: "remove ben" }).waitFor();
    await eventually(async () =>
      expect(await status()).toMatchObject({
        countersMap: [["rooms", { count: 2 }]],
        listsMap: [["players", { valuesList: ["ben"] }]],
      }),
    );
    await page.getByLabel("count of rooms").fill("-1");
    await region("Counters").getByRole("button", { name: "Set count" }).click();
    await shows("alert", "out of range");
    await region("Counters").getByText("2 of 9223372036854775807").waitFor();
  });

  test("the page had no errors, and ran no script from the GameServer", async () => {
    expect(pageErrors).toEqual([]);
    expect(await page.title()).toBe("duel · Ready");
  });
});
