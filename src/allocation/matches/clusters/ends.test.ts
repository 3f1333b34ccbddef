/** How the replies of several clusters to `CheckMatches` are combined. */
import { expect, test } from "vitest";
import type { CheckMatchesRequest } from "#proto/gen/stadion/matches/v1/matches_pb.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { matchCaller } from "#tests/controller-harness/matches.ts";
import { type Script, SILENT, scriptedPlace, timed } from "#tests/controller-harness/scripted-places.ts";
import { type MatchCall, refusal, type ServeMatches } from "../service.ts";
import { checkClusters } from "./ends.ts";
import type { FindPlaces } from "./places.ts";
import { Unsupported } from "./remote.ts";

const DOWN = refusal("ServiceUnavailable", "UNAVAILABLE", "down");
const TOO_OLD = new Unsupported(refusal("Gone", "BAD_POLICY", "it runs Agones").failure);

/** A cluster in which the match `NAME/1` runs, and `NAME/2` has ended. */
const has = (name: string): Script => ({
  checkMatches: (request: unknown) => {
    const asked = Object.keys((request as CheckMatchesRequest).matches);
    return {
      ended: asked.filter((each) => each === `${name}/2`).map((matchUid) => ({ matchUid, outcome: "Failed" })),
      missing: asked.filter((each) => !each.startsWith(`${name}/`)),
    };
  },
});

function open(scripts: Record<string, Script>) {
  const clock = new FakeClock();
  const places = Object.entries(scripts).map(([name, script]) => scriptedPlace(name, script, clock));
  const placesOf: FindPlaces = async ({ region }) => {
    const found = places.filter((place) => !region || place.region === region);
    return found.length > 0 ? found : Promise.reject(refusal("BadRequest", "UNKNOWN_REGION", region));
  };
  const serve = (_: string, request: CheckMatchesRequest, call: MatchCall) => checkClusters(placesOf, request, call);
  const check = (uids: string[], fields = {}, namespaces?: string[]) => {
    const request = { matches: Object.fromEntries(uids.map((uid) => [uid, "server"])), ...fields };
    return timed(clock, matchCaller(serve as unknown as ServeMatches, clock)("checkMatches", request, { namespaces }));
  };
  return { places, check };
}

test("a match is missing only if every cluster says so", async () => {
  const { check } = open({ local: has("local"), eu: has("eu"), us: has("us") });
  expect(await check(["local/1", "local/2", "eu/1", "us/2", "lost/1"])).toMatchObject({
    ended: [
      { matchUid: "local/2", region: "" },
      { matchUid: "us/2", region: "us" },
    ],
    missing: ["lost/1"],
    errors: [],
  });
});

test.each<[string, Script, string, number]>([
  ["is silent", { all: SILENT }, "UNAVAILABLE", 2000],
  ["is known to be down", { all: SILENT, isDown: true }, "UNAVAILABLE", 250],
  ["has a stale cache", { all: DOWN }, "UNAVAILABLE", 0],
  ["is too old", { all: TOO_OLD }, "BAD_POLICY", 0],
  ["is in a namespace that the token lacks", { ...has("us"), namespace: "red" }, "PERMISSION_DENIED", 0],
])("a cluster that %s keeps unknown matches open, and hides no other end", async (_, us, reason, ms) => {
  const { check } = open({ local: has("local"), eu: has("eu"), us });
  const ended = [{ matchUid: "local/2" }, { matchUid: "eu/2" }];
  expect(await check(["local/2", "eu/2", "us/2"], {}, ["default"])).toMatchObject({
    ended,
    missing: [],
    unreachable: ["us"],
    errors: [{ cluster: "us", reason }],
    ms,
  });
  expect(await check(["local/2", "eu/1", "eu/2"], {}, ["default"])).toMatchObject({ ended, errors: [], ms: 0 });
  expect(await check(["eu/2", "lost/1"], { region: "eu" }, ["default"])).toMatchObject({ missing: ["lost/1"], ms: 0 });
});

test("other clusters are not asked about this one's matches", async () => {
  const { check, places } = open({ local: has("local"), us: has("us") });
  await check(["local/1", "local/2"]);
  await check(["local/1", "us/1"]);
  expect(places[1]?.got("checkMatches")).toMatchObject([{ matches: { "us/1": "server" }, forwarded: {} }]);
});

test("a stale cache here fails the call only if no other cluster is asked", async () => {
  expect((await open({ local: { all: DOWN } }).check(["local/2"])).error).toMatch(/^UNAVAILABLE/);
  expect(await open({ local: { all: DOWN }, us: has("us") }).check(["local/2", "us/2"])).toMatchObject({
    ended: [{ matchUid: "us/2" }],
    missing: [],
    unreachable: ["local"],
  });
});

test("in an unknown region, only the ends that this cluster knows are reported", async () => {
  const { check } = open({ local: has("local"), us: has("us") });
  expect(await check(["local/2", "mars/1"], { region: "mars" })).toMatchObject({
    ended: [{ matchUid: "local/2", region: "mars" }],
    missing: [],
    errors: [{ cluster: "mars", reason: "UNKNOWN_REGION" }],
  });
});

test("a match stays open if no policy leads to its source any more", async () => {
  const { check } = open({ local: has("local"), us: has("us") });
  for (const source of ["", "local", "us"]) expect((await check(["lost/1"], { source })).missing).toEqual(["lost/1"]);
  expect(await check(["us/2", "lost/1"], { source: "old.example.com:443" })).toMatchObject({
    ended: [{ matchUid: "us/2" }],
    missing: [],
    errors: [{ cluster: "old.example.com:443", reason: "UNKNOWN_REGION" }],
  });
  // The region's policy used to lead to this cluster.
  expect(await check(["local/1", "local/2", "lost/1"], { region: "us", source: "local" })).toMatchObject({
    ended: [{ matchUid: "local/2" }],
    missing: [],
  });
});

test("a bad entry is named, and is neither missing nor in the way of the others", async () => {
  const matches = { "": "a", "my match": "a", [`${"x".repeat(9000)}/1`]: "a", "lost/1": "", "lost/2": "A b" };
  const { errors, ...rest } = await open({ local: has("local") }).check([], {
    matches: { ...matches, "local/2": "a", "lost/3": "a" },
  });
  expect(rest).toMatchObject({ ended: [{ matchUid: "local/2" }], missing: ["lost/3"], unreachable: [] });
  expect(errors).toMatchObject(
    Object.keys(matches).map((key) => ({ matchUid: key.slice(0, 255), reason: "INVALID_REQUEST" })),
  );
});
