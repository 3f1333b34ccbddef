import { expect, test } from "vitest";
import { parameterErrors } from "../allocation/parameters.ts";
import { runnerWarnings } from "./validate-runner.ts";

const [game, other, reuse] = [{ name: "game" }, { name: "uploader" }, { maxMatches: 9 }];
const wrapped = { ...game, command: ["node", "/wrap.mjs"], args: ["--ready-on-port", "--", "./start.sh"] };

test.each<[object, object, string[]]>([
  [{ reuse }, { containers: [game, other] }, ["spec.reuse"]],
  [{ reuse }, { initContainers: [{ ...other, restartPolicy: "Always" }] }, ["spec.reuse"]],
  [{ reuse }, { initContainers: [other] }, []],
  [{ launch: { readyOnPort: "game" }, lists: { players: {} } }, {}, ["spec.lists"]],
  [{ launch: {}, lists: { players: {} } }, { containers: [game, other] }, []],
  [{ launch: { stopTarget: "Game" } }, { containers: [wrapped] }, ["spec.launch.stopTarget"]],
  [{ launch: { stopTarget: "Command" } }, { containers: [wrapped] }, []],
  [{ launch: { stopTarget: "Game" } }, {}, []],
])("%j with the Pod %j gets warnings about %j", (spec, pod, fields) => {
  const template = { spec: { containers: [game], ...pod } };
  const warnings = runnerWarnings({ ...spec, container: "game", template }, "spec");
  expect(warnings.map((warning) => warning.split(":")[0])).toEqual(fields);
});

test("an empty value is valid only where it is the default", () => {
  const parameters = [{ name: "PASSWORD" }, { name: "MAP", default: "harbor" }];
  expect(parameterErrors({ parameters }, { PASSWORD: "", MAP: "" })).toMatchObject([{ field: "spec.parameters[MAP]" }]);
});
