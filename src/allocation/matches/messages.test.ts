import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { MatchSchema } from "#proto/gen/stadion/matches/v1/matches_pb.ts";
import { mergePages } from "./messages.ts";

/** Each letter of `servers` is a server's name. */
const page = (region: string, servers: string, nextPageToken = "") => ({
  region,
  nextPageToken,
  matches: [...servers].map((gameServerName) => create(MatchSchema, { gameServerName, matchUid: "uid" })),
});

test.each([
  ["sorts the matches", [page("eu", "ac"), page("us", "b")], 3, "a:eu b:us c:eu", ""],
  ["stops at the page size", [page("eu", "ac"), page("us", "b")], 2, "a:eu b:us", "b/uid"],
  ["stops at the lowest token", [page("eu", "ad", "d/uid"), page("us", "b", "b/uid")], 9, "a:eu b:us", "b/uid"],
  ["lists a match once, with its first region", [page("", "a"), page("eu", "a"), page("us", "a")], 9, "a:eu", ""],
])("merging pages %s", (_, pages, size, listed, token) => {
  const { matches, nextPageToken } = mergePages(pages, size);
  expect(matches.map(({ gameServerName, region }) => `${gameServerName}:${region}`).join(" ")).toBe(listed);
  expect(nextPageToken).toBe(token);
});
