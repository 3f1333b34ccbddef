import { expect, test } from "vitest";
import { matchLabelOf } from "#rules/match/names.ts";
import { indexOf, Search, type Searchable } from "./search.ts";

const find = (text: string, items: readonly Searchable[]) =>
  new Search(text).filter(items, indexOf).map(({ name }) => name);

const SERVERS = Array.from({ length: 20 }, (_, index): Searchable => {
  const id = `match-${20 - index}`;
  return { name: `s${20 - index}`, matchIds: [id], labels: { match: id }, texts: ["Allocated", "a=b"] };
});

test("key=value needs a whole label, whatever else contains it", () => {
  expect(find("match=match-1", SERVERS)).toEqual(["s1"]);
  expect(find("match=match-1 allocated", SERVERS)).toEqual(["s1"]);
  expect(find("match=match-", SERVERS)).toEqual([]);
  expect(find("atch=match-1", SERVERS)).toEqual([]);
  expect(find("a=b", SERVERS)).toEqual([]);
});

test("key=value also finds a whole field, whose key is no word", () => {
  const items = ["Allocated", "Ready", "RequestReady"].map((state) => ({ name: state, fields: { state } }));
  expect(find("state=Allocated", items)).toEqual(["Allocated"]);
  expect(find("STATE=ready", items)).toEqual(["Ready"]);
  expect(find("state", items)).toEqual([]);
});

test.each(["match-1", "MATCH-1", " match-1 ", "allocated match-1", "s1"])("%j finds the exact one first", (text) => {
  expect(find(text, SERVERS)).toEqual(["s1", ...Array.from({ length: 10 }, (_, index) => `s${19 - index}`)]);
});

test("an ID that is no label value is found by itself and by its digest", () => {
  const id = "Ticket:42/EU=x";
  const items = [
    { name: "whole", matchIds: [id] },
    { name: "digest", matchIds: [matchLabelOf(id)] },
    { name: "other", matchIds: [`${id}2`] },
  ];
  for (const text of [id, `match=${id}`]) expect(find(text, items)).toEqual(["whole", "digest"]);
});
