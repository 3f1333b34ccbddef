import { beforeAll, describe, expect, test } from "vitest";
import { Program } from "#tests/process-harness/program.ts";
import { CLIENTS } from "./clients.ts";
import { MODES, modeTags, useConformanceCluster } from "./modes.ts";
import { isSelected } from "./sdk.ts";
import { NO_SUBJECT, SEQUENCES } from "./sequences.ts";
import { BUILD_TIMEOUT_MS, type Command, Workspace } from "./workspace.ts";

const cluster = useConformanceCluster();

describe.each(Object.entries(CLIENTS).filter(([id]) => isSelected(id)))("%s", (id, client) => {
  let command: Command;
  beforeAll(async () => {
    command = await client.build(new Workspace(id));
  }, BUILD_TIMEOUT_MS);

  const turn = Object.keys(CLIENTS).indexOf(id);
  for (const [mode, prepare] of Object.entries(MODES).filter(([mode]) => client.modes?.includes(mode) ?? true))
    for (const [index, name] of client.sequences.entries())
      test.concurrent(`${mode}: ${name}`, { tags: modeTags(mode, turn + index, client.modes) }, async () => {
        const plan = SEQUENCES[name](NO_SUBJECT);
        const [file, ...args] = command;
        await using server = await prepare(cluster, plan.recorded);
        await using game = new Program(file, [...args, ...plan.steps.map(([call]) => call)], { env: server.env });
        const { steps, outcome } = SEQUENCES[name](await server.start());

        const { code, out, err } = await game.ended;
        const results = out.trimEnd().split("\n");
        expect(steps.map(([call], index) => [call, results[index]])).toEqual(steps);
        expect({ code, err }).toEqual({ code: 0, err: "" });
        await server.verify(outcome);
      });
});
