import { beforeAll, describe, expect, test } from "vitest";
import { Program } from "#tests/process-harness/program.ts";
import { CLIENTS } from "./clients.ts";
import { loadingSidecar, MODES, modeTags, type SdkServer, useConformanceCluster } from "./modes.ts";
import { isSelected } from "./sdk.ts";
import { NO_SUBJECT, SEQUENCES, type SequenceName } from "./sequences.ts";
import { BUILD_TIMEOUT_MS, type Command, Workspace } from "./workspace.ts";

const cluster = useConformanceCluster();

describe.each(Object.entries(CLIENTS).filter(([id]) => isSelected(id)))("%s", (id, client) => {
  let command: Command;
  beforeAll(async () => {
    command = await client.build(new Workspace(id));
  }, BUILD_TIMEOUT_MS);

  async function play(name: SequenceName, server: SdkServer): Promise<void> {
    const [file, ...args] = command;
    const calls = SEQUENCES[name](NO_SUBJECT).steps.map(([call]) => call);
    await using game = new Program(file, [...args, ...calls], { env: server.env });
    const { steps, outcome } = SEQUENCES[name](await server.start());

    const { code, out, err } = await game.ended;
    const results = out.trimEnd().split("\n");
    expect(steps.map(([call], index) => [call, results[index]])).toEqual(steps);
    expect({ code, err }).toEqual({ code: 0, err: "" });
    await server.verify(outcome);
  }

  const turn = Object.keys(CLIENTS).indexOf(id);
  const runsIn = (mode: string): boolean => client.modes?.includes(mode) ?? true;
  for (const [mode, prepare] of Object.entries(MODES).filter(([mode]) => runsIn(mode)))
    for (const [index, name] of client.sequences.entries())
      test.concurrent(`${mode}: ${name}`, { tags: modeTags(mode, turn + index, client.modes) }, async () => {
        await using server = await prepare(cluster, SEQUENCES[name](NO_SUBJECT).recorded);
        await play(name, server);
      });

  if (runsIn("sidecar"))
    test.concurrent("sidecar: the game connects before the sidecar has loaded", async () => {
      await using server = await loadingSidecar(cluster);
      await play("life", server);
    });
});
