/**
 * `examples/rooms` on a local cluster: in Chromium with its one command, and with a backend and games that crash.
 * @module-tag slow
 * @module-tag full
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { hasChromium, startChromium } from "#tests/process-harness/chromium.ts";
import { ROOT, useCluster } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { freePort } from "#tests/process-harness/free-port.ts";
import { Program } from "#tests/process-harness/program.ts";
import { Backend, Player, ROOMS_GAME, Room, SECRET } from "#tests/process-harness/rooms-game.ts";
import { Store } from "../../../examples/rooms/store.ts";
import { Tokens } from "../../../examples/rooms/tokens.ts";

const REFUSED = /closed with 4000/;

test.skipIf(!hasChromium)("one command lets two tabs play, and shows their names as text", async () => {
  await using stack = new AsyncDisposableStack();
  const program = new Program("npm", ["run", "rooms"], { cwd: ROOT, env: { PORT: "0" } });
  stack.defer(async () => {
    if (program.isRunning) program.ctrlC();
    await program.ended;
  });
  await program.prints(/Open \S+ in two tabs/);
  const context = await stack.use(await startChromium()).newContext();
  const [ana, ben] = [await context.newPage(), await context.newPage()];
  const enter = async (page: typeof ana, name: string): Promise<void> => {
    await page.getByLabel("Your name").fill(name);
    await page.getByRole("button", { name: "Play" }).click();
  };
  const play = async (round: number, ...hands: string[]): Promise<void> => {
    for (const page of [ana, ben]) await page.getByText(`Round ${round}: choose`).waitFor();
    for (const [at, page] of [ana, ben].entries()) await page.getByRole("button", { name: hands[at] }).click();
  };

  for (const page of [ana, ben]) await page.goto(/http\S+/.exec(program.out)![0]);
  await enter(ana, "<b>Ana</b>");
  await enter(ben, "Ben");
  await play(1, "Paper", "Rock");
  expect(await ben.locator(".name").allTextContents()).toEqual(["Ben", "<b>Ana</b>"]);
  await ben.reload();
  await play(2, "Rock", "Paper");
  await play(3, "Scissors", "Paper");
  await ana.getByText("You win!").waitFor();
  await ben.getByText("You lose").waitFor();
  expect(program.out).toMatch(/^room \S+: won by side \d$/m);

  await enter(ana, "Ana");
  await enter(ben, "Ben");
  await play(1, "Rock", "Rock");
  program.ctrlC();
  await ana.getByText("Connecting…").waitFor();
});

describe("the backend and the game", async () => {
  const [allocatorPort, port] = [await freePort(), await freePort()];
  const cluster = useCluster("--no-quick-start", "--allocator-port", `${allocatorPort}`);
  const DATABASE = join(cluster.home, "rooms.db");
  const backend = new Backend({ PORT: `${port}`, DATABASE, ALLOCATOR_URL: `http://127.0.0.1:${allocatorPort}` });
  const tokens = new Tokens(SECRET);
  const open = async (): Promise<Room> => new Room(await backend.invite()).play();

  beforeAll(async () => {
    await cluster.stadion(["images", "add", "example.com/rooms", "--", process.execPath, join(ROOMS_GAME, "game.ts")]);
    const stringData = { SECRET, BACKEND_URL: backend.url };
    const secret = JSON.stringify({ apiVersion: "v1", kind: "Secret", metadata: { name: "rooms" }, stringData });
    const input = `${secret}\n---\n${readFileSync(join(ROOMS_GAME, "fleet.yaml"), "utf8")}`;
    expect(await cluster.tryStadion("apply -f -", { input })).toMatchObject({ code: 0, err: "" });
    await cluster.servers("rooms", 2);
    await backend.start();
  });
  afterAll(() => backend.kill());

  test("a ticket works only if it is signed, in time, for this server and for an open room", async () => {
    const invitations = await backend.invite();
    const [{ room, server, url, ticket }] = invitations;
    const valid = await tokens.verifyTicket(ticket, server);
    for (const bad of [
      "no ticket",
      await new Tokens("x".repeat(32)).signTicket(valid, server),
      await tokens.signTicket({ ...valid, exp: Math.floor(Date.now() / 1000) - 1 }, server),
      await tokens.signTicket(valid, "another-server"),
      await tokens.signReport({ room, server, outcome: 0 }),
    ])
      await expect(new Player({ url, ticket: bad }).until()).rejects.toThrow(REFUSED);
    await expect(new Player({ url, ticket: "x".repeat(2049) }).until()).rejects.toThrow(/closed with 1009/);

    expect(await new Room(invitations).finish()).toBe(0);
    await expect(new Player({ url, ticket }).until()).rejects.toThrow(REFUSED);
    await cluster.server(server, "Ready");
  });

  test("only the room's server can report it, and the first outcome stays", async () => {
    const invitations = await backend.invite();
    const [{ room, server, ticket }] = invitations;
    const report = { room, server, outcome: 1 } as const;
    const send = async (body: string) => (await backend.post("/results", body)).status;
    expect(await send(JSON.stringify(report))).toBe(401);
    expect(await send(ticket)).toBe(401);
    expect(await send(await tokens.signReport({ ...report, server: "another-server" }))).toBe(403);
    expect(await new Room(invitations).finish()).toBe(0);
    expect([await send(await tokens.signReport(report)), await backend.outcomeOf(room)]).toEqual([200, 0]);
  });

  test.for([
    ["{", 400, /must be JSON/],
    ["null", 400, /name must be/],
    [JSON.stringify({ name: "x".repeat(21) }), 400, /name must be 1 to 20 characters/],
    [JSON.stringify({ name: "a\nb" }), 400, /control character/],
    [" ".repeat(1025), 413, /at most 1024 bytes/],
  ] as const)("a bad request to join is refused: %#", async ([body, status, message]) => {
    const response = await backend.post("/join", body);
    expect([response.status, await response.text()]).toEqual([status, expect.stringMatching(message)]);
  });

  test("a result waits for a backend that is down, even if it is the server's last", async () => {
    const room = await open();
    await backend.kill();
    await room.win();
    await backend.start();
    expect([await room.outcome(), backend.refunds]).toEqual([0, []]);
  });

  test("a restarted backend refunds the unfinished rooms of a crashed game, once", async () => {
    const [finished, first, second] = [await open(), await open(), await open()];
    expect([await finished.finish(), first.server, second.server]).toEqual([0, finished.server, finished.server]);
    await backend.kill();
    process.kill(await cluster.pid(first.server), "SIGKILL");
    await backend.start();
    await eventually(() => expect(backend.refunds).toEqual([first.id, second.id].sort()));

    await backend.kill();
    await backend.start();
    expect(await (await open()).finish()).toBe(0);
    expect([await backend.outcomeOf(finished.id), backend.refunds.length]).toEqual([0, 2]);
  });

  test("a room without a result is refunded at its deadline, although its server runs on", async () => {
    const room = await open();
    const store = new Store(DATABASE);
    const [server] = store.openServers();
    store.add("overdue", server as Parameters<Store["add"]>[1], Date.now());
    await eventually(() => expect(backend.refunds).toContain("overdue"));
    expect(await room.finish()).toBe(0);
  });

  test("a Pod that is deleted gets no new rooms, and ends after its last", async () => {
    const room = await open();
    await cluster.ask({ method: "DELETE", path: `/api/v1/namespaces/default/pods/${room.server}` });
    await eventually(async () =>
      expect((await cluster.server(room.server, "Allocated")).metadata.labels).toHaveProperty([
        "agones.dev/sdk-closing",
      ]),
    );
    const next = await open();
    expect(next.server).not.toBe(room.server);
    expect([await room.finish(), await next.finish()]).toEqual([0, 0]);
    await eventually(async () => expect([...(await cluster.containers()).keys()]).not.toContain(room.server));
  });
});
