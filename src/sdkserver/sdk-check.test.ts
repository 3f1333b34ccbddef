import { expect, test } from "vitest";
import { SDK_CHECK_ANNOTATION, SDK_REPLY_ANNOTATION } from "#api/agones/constants.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { CLAIMED_ANNOTATION } from "#rules/match/keys.ts";
import { TestNode } from "#tests/controller-harness/sdk-node.ts";
import { startSession } from "./testing/session-fixture.ts";

test("the reply to a check includes the claimed annotation that the game set while a stale cache already showed it", async () => {
  const { api, clock, session } = startSession();
  api.write({ metadata: { annotations: { [CLAIMED_ANNOTATION]: "true" } } });
  api.live = false;
  api.write({ metadata: { annotations: { [SDK_CHECK_ANNOTATION]: "window" } } });
  void session.setAnnotation("claimed", "true");
  await clock.advance(60_000);
  api.live = true;
  api.show();
  await clock.advance(60_000);
  const reply = api.effects.map(({ after }) => after.metadata.annotations).find((each) => each?.[SDK_REPLY_ANNOTATION]);
  expect(reply).toMatchObject({ [SDK_REPLY_ANNOTATION]: "window", [CLAIMED_ANNOTATION]: "true" });
});

test("a node SDK server replies to each check, even for a game that has never connected", async () => {
  const node = await TestNode.open();
  await node.addGame("hung", "127.0.0.2");
  for (const value of ["1", "2"]) {
    const patch = { metadata: { annotations: { [SDK_CHECK_ANNOTATION]: value } } };
    await node.client.patch(GAMESERVERS, "default", "hung", { type: "merge", patch });
    const reply = async () => (await node.get("hung")).metadata.annotations?.[SDK_REPLY_ANNOTATION];
    await node.during(expect.poll(reply).toBe(value).then());
  }
});
