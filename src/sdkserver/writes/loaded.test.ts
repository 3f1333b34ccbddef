import { expect, test } from "vitest";
import { readMatch } from "#rules/match/read.ts";
import { openLobby } from "../testing/lobby-fixture.ts";

test("a game that takes back `loaded`, as for its next map, does not start the load limit again", async () => {
  const { sdk, clock, allocate, stored } = await openLobby();
  const limitAfter = async (value: string): Promise<number | undefined> => {
    void sdk.session.setAnnotation("loaded", value);
    await clock.advance(1000);
    expect(stored().metadata.annotations?.["agones.dev/sdk-loaded"]).toBe(value);
    return readMatch(stored()).pendingLoad?.seconds;
  };
  allocate({}, { loadSeconds: 30 });
  expect(await limitAfter("false")).toBe(30);
  expect(await limitAfter("true")).toBeUndefined();
  expect(await limitAfter("false")).toBeUndefined();
  allocate({}, { loadSeconds: 30 }, 5000);
  expect(readMatch(stored()).pendingLoad).toBeUndefined();
});
