import { expect, test } from "vitest";
import { KeyChain } from "#rules/allocation/key-chain.ts";
import { decideConfirmed, decideCurrent, decideKeyWithoutServer, type Server, type Snapshot } from "./decide-server.ts";

const chain = new KeyChain("default", "arena", "m");
const place = { cluster: "eu" };
/** The match's first server, and its replacement. */
const a = (state: string): Server => ({ gameServerName: "a", key: "", state, generation: 0, place });
const b = (state: string): Server => ({ gameServerName: "b", key: chain.avoiding("a"), state, generation: 2, place });

const snapshot = (fields: Partial<Snapshot>): Snapshot => ({
  chain,
  givenKey: chain.first,
  lost: [],
  servers: [],
  skipped: [],
  avoidedCluster: undefined,
  mayRestart: false,
  ...fields,
});

test.each<[string, Partial<Snapshot>, string | undefined]>([
  ["is the best running one", { servers: [b("Running"), a("Running")] }, "b"],
  ["is not a replaced or ended one", { servers: [b("Replaced"), a("Ended")] }, undefined],
  ["is not one whose key was skipped", { servers: [b("Running"), a("Running")], skipped: [b("Running")] }, "a"],
  ["is not in an avoided cluster", { servers: [a("Running")], avoidedCluster: "eu" }, undefined],
])("the current server %s", (_, fields, name) => {
  expect(decideCurrent(snapshot(fields))?.gameServerName).toBe(name);
});

test.each<[string, string | undefined, Server, boolean, string | undefined]>([
  ["its key's server", undefined, a("Running"), false, "a"],
  ["the server that it names", "b", a("Running"), false, "b"],
  ["the current server if its own has ended", "a", a("Ended"), false, "b"],
  ["the current server if its own is unused", undefined, a("Running"), true, "b"],
  ["no server if the named one was not found", "c", a("Running"), false, undefined],
])("a confirmation means %s", (_, name, first, isUnused, confirmed) => {
  const known = snapshot({ servers: [b("Running"), first] });
  expect(decideConfirmed(known, name, () => isUnused)?.gameServerName).toBe(confirmed);
});

const [afterA, afterB, afterEu] = ["a", "b", "eu"].map((name) => chain.avoiding(name));
const c: Server = { gameServerName: "c", key: chain.avoiding("b"), state: "Ended", generation: 4, place };
const BOTH_ENDED = [b("Ended"), a("Ended")];

test.each<[string, Partial<Snapshot>, string | undefined]>([
  ["a new match uses the first key", { mayRestart: true }, chain.first],
  ["a repeat keeps the key of its ended match", { servers: [a("Ended")] }, chain.first],
  ["a restart uses the next key", { servers: [a("Ended")], mayRestart: true }, afterA],
  ["a restart passes skipped servers", { servers: [a("Ended")], skipped: [b("Running")], mayRestart: true }, afterB],
  ["a replacement uses the next key", { servers: [a("Replaced")], lost: ["a"] }, afterA],
  ["a repeated replacement keeps the key of its ended match", { servers: BOTH_ENDED, lost: ["a"] }, afterA],
  ["a second replacement needs no memory of the first server", { servers: [b("Ended")], lost: ["a", "b"] }, afterB],
  ["nor of the second", { servers: [a("Ended")], lost: ["a", "b"] }, afterB],
  ["a third needs only the last server", { servers: [c], lost: ["a", "b", "c"] }, chain.avoiding("c")],
  ["a replacement of unseen servers avoids them all", { lost: ["a", "b"] }, chain.avoiding("a,b")],
  [
    "a client that avoids a cluster keeps its key",
    { servers: BOTH_ENDED, givenKey: afterEu, avoidedCluster: "eu", mayRestart: true },
    afterEu,
  ],
])("without a current server, %s", (_, fields, key) => {
  expect(decideKeyWithoutServer(snapshot(fields))).toBe(key);
});
