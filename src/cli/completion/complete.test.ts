/** @module-tag extra */
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { apiSocket } from "#local/connection.ts";
import { createToken } from "#operations/tokens.ts";
import { fleetManifest, gameServer, openCommandLine, startCommand } from "#tests/cli-harness/command-line.ts";
import { useEmptyFolder } from "#tests/cli-harness/empty-folder.ts";
import { countOnlyRunningTime } from "#tests/clients/running-time.ts";
import { TIMEOUT_MS } from "./names.ts";

useEmptyFolder();

const completion = (shell: string, line: string) => ["completion", shell, "--", ...line.split(" ")];

test.each([
  ["desc", "describe"],
  ["help desc", "describe"],
  ["--data-dir get desc", "describe"],
  ["rollout und", "undo"],
  ["delete fleet --d", "--drain\n--data-dir"],
  ["get gs -o j", "json"],
  ["get gs --output = j", "json"],
  ["get gs -l a = b --all", "--all-namespaces"],
  ["apply -f ", ":files"],
  ["run -- ./game --port ", ":files"],
  ["completion z", "zsh"],
  ["get fleet", "fleetautoscalers\nfleets"],
  ["get fleets ", ""],
  ["unknown ", ""],
])("without a cluster, %j completes to %j", { tags: "main" }, async (line, out) => {
  expect(await startCommand(completion("bash", line)).ended).toEqual({ code: 0, out, err: "" });
});

test("zsh completions include descriptions, and fish completes --flag=value as one word", {
  tags: "main",
}, async () => {
  expect((await startCommand(completion("zsh", "desc")).ended).out).toMatch(/^describe\tshow /);
  expect((await startCommand(completion("fish", "get gs --output=j")).ended).out).toBe("--output=json");
});

test("names come from the cluster and namespace that the line selects", async () => {
  countOnlyRunningTime();
  const { client, dataDir, server } = await openCommandLine();
  for (const name of ["arena", "lobby"])
    await server.make("/apis/agones.dev/v1/namespaces/default/fleets", fleetManifest(name, 0));
  await client.create(GAMESERVERS, gameServer("own"));
  await createToken(client, "matchmaker", ["default"]);
  for (const [line, out] of Object.entries({
    "allocate ": "arena\nlobby",
    "allocate arena ": "",
    "allocate -n kube-system ": "",
    "delete fleet arena ": "lobby",
    "describe flt/a": "flt/arena",
    "logs ": "own\nfleet/",
    "rollout undo l": "lobby",
    "get configm": "configmaps",
    "get gs -n def": "default",
    "token revoke ": "matchmaker",
    "token create lobby -n def": "default",
  }))
    expect((await startCommand(completion("bash", `--data-dir ${dataDir} ${line}`)).ended).out, line).toBe(out);
});

test("a cluster that does not respond blocks the shell only until the time limit", {
  tags: ["linux", "main"],
}, async () => {
  countOnlyRunningTime();
  const dataDir = mkdtempSync(join(tmpdir(), "stadion-silent-"));
  const silent = createServer((socket) => socket.resume()).listen(apiSocket(dataDir));
  onTestFinished(() => {
    silent.close();
    rmSync(dataDir, { recursive: true, force: true });
  });
  const { ended } = startCommand(completion("bash", `--data-dir ${dataDir} get fleet`));
  await once(silent, "connection");
  vi.advanceTimersByTime(TIMEOUT_MS);
  // The clock stops here, so a later limit would never pass.
  vi.setTimerTickMode("manual");
  expect(await ended).toEqual({ code: 0, out: "fleetautoscalers\nfleets", err: "" });
});
