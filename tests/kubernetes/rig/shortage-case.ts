/** The shortage that the flow control tests run with the chart's priority levels and without them. */
import { mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect } from "vitest";
import { FLEET_LABEL } from "#api/agones/constants.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { census, serversOf } from "../controllers/objects.ts";
import { Account } from "./account.ts";
import { ALLOCATIONS_PATH } from "./installation.ts";
import { allocate, type Queuing, type Setup, Shortage } from "./shortage.ts";

const ROOT = join(import.meta.dirname, "..", "..", "..");
/** More than the slots and queues of any priority level can hold. */
const CALLERS = 600;
const SERVERS = 5;
const BURST = 50;

/** Installs the chart on an API server that runs until the end of the test file. */
export async function openShortage(setup: Setup = {}): Promise<Shortage> {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), "stadion-shortage-")));
  afterAll(() => rmSync(folder, { recursive: true, force: true }));
  const shortage = await Shortage.open(ROOT, folder, setup);
  afterAll(() => shortage[Symbol.asyncDispose]());
  return shortage;
}

/** Lets callers wait for an empty fleet, allocates from another, and scales the first up. Returns what queued meanwhile. */
export async function expectShortageToEnd(shortage: Shortage, callers = CALLERS): Promise<Queuing> {
  await shortage.addOtherFleet("duel", 2);
  await eventually(async () =>
    expect(census(await serversOf(shortage.installation.client, "duel"))).toEqual({ Ready: 2 }),
  );
  using other = new Account(await shortage.installation.matchmakerKubeconfig("other-matchmaker"));
  const queuing = await shortage.watchQueuing();
  await using _bystander = shortage.startBystander();
  await using _callers = shortage.startCallers(callers);
  await eventually(() => expect(shortage.matchmaker.refusals).toBeGreaterThan(callers / 2));
  // Once the burst has been answered, the requests that wait must leave seats free.
  await eventually(async () => expect(await queuing()).toHaveProperty("queued", 0), { every: 1000 });

  const duels = [await allocate(other, "duel", 0), await allocate(shortage.matchmaker, "duel", 0)];
  expect(duels.sort()).toEqual(["duel-0", "duel-1"]);
  await shortage.scaleUp(SERVERS);
  expect(new Set(shortage.served).size).toBe(SERVERS);
  expect(await shortage.lostLeaders()).toBe(0);
  const queued = await queuing();
  expect(queued.bystander.served).toBeGreaterThan(0);
  expect(queued.bystander.rejected).toBe(0);
  return queued;
}

/** Adds 50 servers, and expects a burst of callers who neither wait nor retry to get them all. */
export async function expectBurstToBeServed(shortage: Shortage, callers = BURST): Promise<void> {
  const { installation } = shortage;
  const fleet = `burst-${callers}`;
  await shortage.addOtherFleet(fleet, BURST);
  await eventually(async () => expect(census(await serversOf(installation.client, fleet))).toEqual({ Ready: BURST }), {
    within: 60_000,
  });
  using matchmaker = new Account(await installation.accountKubeconfig("default", "matchmaker"));
  const body = { spec: { selectors: [{ matchLabels: { [FLEET_LABEL]: fleet } }] } };
  const replies = await Promise.all(
    Array.from({ length: callers }, () => matchmaker.send("POST", ALLOCATIONS_PATH, body)),
  );
  const servers = replies.flatMap(
    ({ status, body }) => (status === 201 && JSON.parse(body).status.gameServerName) || [],
  );
  expect(new Set(servers).size).toBe(BURST);
}
