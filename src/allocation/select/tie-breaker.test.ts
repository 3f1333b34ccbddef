import { expect, test } from "vitest";
import { serverOf } from "#tests/controller-harness/allocation.ts";
import { TieBreaker } from "./tie-breaker.ts";

const servers = Array.from({ length: 60 }, (_, each) => serverOf(`s${each}`));
const shareOf = (ties: TieBreaker) => servers.filter((server) => ties.isOwn(server));

test("replicas that have seen each other divide the servers, and each prefers its own share", () => {
  const replicas = ["a", "b", "c"];
  const shares = replicas.map((replica) => {
    const ties = new TieBreaker(replica);
    for (const each of replicas) ties.observe(each, 0);
    const share = shareOf(ties);
    expect(share.length).toBeGreaterThan(10);
    const preferred = servers.toSorted((a, b) => ties.rank(a) - ties.rank(b)).slice(0, share.length);
    expect(new Set(preferred)).toEqual(new Set(share));
    return share;
  });
  expect([shares.flat().length, new Set(shares.flat()).size]).toEqual([60, 60]);
});

test("the ranks change when a peer appears, is replaced, or has been silent for five minutes", () => {
  const ties = new TieBreaker("b");
  expect([ties.observe("b", 0), ties.observe("c", 0), ties.observe("c", 1000)]).toEqual([false, true, false]);
  expect([ties.observe("b", 300_000), ties.observe("a", 302_000), ties.observe("b", 603_000)]).toEqual([
    false,
    true,
    true,
  ]);
  expect(shareOf(ties)).toEqual(servers);
});

test("a peer competes for two seconds after its allocation", () => {
  const ties = new TieBreaker("a");
  ties.observe("a", 1000);
  expect(ties.hasCompetition(1000)).toBe(false);
  ties.observe("b", 1000);
  expect([ties.hasCompetition(2999), ties.hasCompetition(3000)]).toEqual([true, false]);
});

test("the servers left to peers follow their recent allocations or this replica's writes, up to a limit", () => {
  const ties = new TieBreaker("a");
  expect(ties.contested(0, 5)).toBe(0);
  for (const peer of ["b", "b", "c"]) ties.observe(peer, 1000);
  expect([ties.contested(1000, 0), ties.contested(1500, 0), ties.contested(9000, 0)]).toEqual([6, 2, 0]);
  expect([ties.contested(9000, 5), ties.contested(9000, 500)]).toEqual([20, 128]);
});
