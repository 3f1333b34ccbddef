import { expect, test } from "vitest";
import { allowsMoves, MOVE_IDLE_SERVERS_ANNOTATION, moveWarnings } from "./moving-servers.ts";

test.each([
  ["true", true, []],
  ["false", false, []],
  ["no", true, [expect.stringContaining('move-idle-servers]: must be "true" or "false", but is "no"')]],
])("the move-idle-servers annotation %j allows moves: %s", (value, moves, warnings) => {
  const annotations = { [MOVE_IDLE_SERVERS_ANNOTATION]: value };
  const fleet = { apiVersion: "agones.dev/v1", kind: "Fleet", metadata: { annotations } };
  expect(allowsMoves(fleet)).toBe(moves);
  expect(moveWarnings(fleet)).toEqual(warnings);
});
