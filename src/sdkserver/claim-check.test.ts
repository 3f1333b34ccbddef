import { expect, test } from "vitest";
import { CLAIM_CHECK_ANNOTATION, CLAIM_CHECKED_ANNOTATION, CLAIMED_ANNOTATION } from "#api/allocation/claim.ts";
import { startSession } from "./testing/session-fixture.ts";

test("the reply to a claim check includes the claimed annotation that the game set while a stale cache already showed it", async () => {
  const { api, clock, session } = startSession();
  api.write({ metadata: { annotations: { [CLAIMED_ANNOTATION]: "true" } } });
  api.live = false;
  api.write({ metadata: { annotations: { [CLAIM_CHECK_ANNOTATION]: "window" } } });
  void session.setAnnotation("claimed", "true");
  await clock.advance(60_000);
  api.live = true;
  api.show();
  await clock.advance(60_000);
  const reply = api.effects
    .map(({ after }) => after.metadata.annotations)
    .find((each) => each?.[CLAIM_CHECKED_ANNOTATION]);
  expect(reply).toMatchObject({ [CLAIM_CHECKED_ANNOTATION]: "window", [CLAIMED_ANNOTATION]: "true" });
});
