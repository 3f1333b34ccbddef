/** Matches through a real Nakama, for a local cluster and for real Pods. */
import assert from "node:assert/strict";
import { askUdp } from "#tests/process-harness/ask.ts";
import { allRead, Player, pair } from "./nakama-programs.ts";

export const GREETING: RegExp = /Welcome to \S+\n/;
const INVITATION = /Match (\S+) is at (\S+):(\d+)\n/;

export async function invitationOf(player: Player): Promise<Record<"id" | "address" | "port", string>> {
  const [, id = "", address = "", port = ""] = INVITATION.exec(await player.reads(INVITATION)) ?? [];
  return { id, address, port };
}

/** Plays on the lobby's fleet, which is empty until `addTwoServers` is called. Every player then leaves. */
export async function playWithSeats(addTwoServers: () => Promise<unknown>): Promise<void> {
  const first = pair();
  await allRead(first, /Waiting for a server/);
  const second = pair();
  await allRead(second, /Waiting for a server/);
  for (const { output } of first) assert.doesNotMatch(output, /Match|No server/);
  console.log("The fleet is empty, and a second pair was matched while the first waits");

  await addTwoServers();
  const players = [...first, ...second];
  const greetings = await allRead(players, GREETING);
  assert.deepEqual(
    greetings.map((each) => greetings.indexOf(each)),
    [0, 0, 2, 2],
  );
  first[0].say("hello");
  await first[1].reads(/hello/);
  console.log("Each pair plays on its own server");

  const third = new Player(["join"]);
  const greeting = await third.reads(GREETING);
  third.say("may I join?");
  await allRead(
    players.filter(({ output }) => output.includes(greeting)),
    /may I join\?/,
  );
  console.log(`A third player joined from the list:\n${third.output}`);
  for (const player of [...players, third]) player.leave();
}

/** Plays on a fleet of `simple-game-server`, without seats. */
export async function playWithDefaults(): Promise<void> {
  const invitations = await allRead(pair(), INVITATION);
  invitations.push(await new Player(["join", ""]).reads(INVITATION));
  assert.equal(new Set(invitations).size, 1);
  for (const [player, invitation] of invitations.entries()) {
    const [, address = "", port] = /at (\S+):(\d+)/.exec(invitation) ?? [];
    assert.equal(await askUdp({ address, port: Number(port) }, `player ${player}`), `ACK: player ${player}\n`);
  }
  console.log(`With the defaults, the game replied to three players:\n${invitations[0]}`);
}

export const TICKET: RegExp = /[\da-f-]{36}\.[\da-f]{32}/;
export const BAD_LOG_LINE: RegExp = new RegExp(`"level":"error"|${TICKET.source}`);
