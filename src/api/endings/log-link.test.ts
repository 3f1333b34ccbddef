import { expect, test } from "vitest";
import { isLogUrl, logLinkOf } from "./log-link.ts";

const START = Date.UTC(2030, 0, 1, 12);
const subject = { namespace: "games", server: "arena-1", matchId: "m", times: [START + 600_000, START] };
const linkFor = (matchId: string | undefined) =>
  logLinkOf("https://logs.example/{matchId}?q={matchId}", { ...subject, matchId });

test("a link covers the match with a minute to spare, and leaves other braces alone", () => {
  expect(
    logLinkOf('http://[::1]:3000/x?q={"pod":"{server}"}&ns={namespace}#{from}/{to}/{fromMs}/{toMs}', subject),
  ).toBe(
    `http://[::1]:3000/x?q={"pod":"arena-1"}&ns=games#2030-01-01T11%3A59%3A00Z/2030-01-01T12%3A11%3A00Z/${START - 60_000}/${START + 660_000}`,
  );
});

test.for(["a&b=c#d/../e?f", "$& {server} (x)!*~", "two\nlines \u001b[2J", "é😀%22"])(
  "the ID %j stays one value",
  (matchId) => {
    const link = linkFor(matchId) ?? "";
    expect(link).toMatch(/^https:\/\/logs\.example\/[\w%.-]+\?q=[\w%.-]+$/);
    expect(new URL(link).searchParams.get("q")).toBe(matchId);
  },
);

test.for(['a"b', "a'b", "a`b", "a\\b", "..", "", undefined])(
  "the ID %j gets a link only if that has no ID",
  (matchId) => {
    expect(linkFor(matchId)).toBeUndefined();
    expect(logLinkOf("https://logs.example/{server}", { ...subject, matchId })).toBe("https://logs.example/arena-1");
  },
);

test("there is no link to an unknown time", () => {
  expect(logLinkOf("https://logs.example/?{fromMs}", { ...subject, times: [] })).toBeUndefined();
});

test.for([
  "javascript:alert(1)",
  "logs.example/{server}",
  "https://user:password@logs.example/",
  "https://{namespace}.logs.example/",
  "https://logs.example{matchId}",
  "https://logs.example:{toMs}/",
  "https:///{matchId}",
  "https://logs.example\\@{matchId}",
  "https://logs.example:port/",
  "https://logs.example/a b",
  "https://logs.example/{matchID}",
  `https://logs.example/${"x".repeat(3000)}`,
])("the template %# is refused", (template) => {
  expect(isLogUrl(template)).toBe(false);
  expect(logLinkOf(template, subject)).toBeUndefined();
});
