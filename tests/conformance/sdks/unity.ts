/** The Unity package on Mono, with stand-ins for the engine. */
import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { eventually } from "#tests/harness/eventually.ts";
import { Program } from "#tests/harness/program.ts";
import { expectAutomaticPings } from "../automatic-health.ts";
import { MockServer } from "../mock-server.ts";
import { reservePort } from "../modes.ts";
import type { Sdk } from "../sdk.ts";
import { checkCsharpFormat, msbuild } from "../toolchains/dotnet.ts";
import { type Command, ROOT, type Workspace } from "../workspace.ts";

const DRIVER = "tests/conformance/drivers/unity";

const player = (workspace: Workspace): Command => ["mono", workspace.path("bin", "Driver.dll")];

async function buildPlayer(workspace: Workspace): Promise<Command> {
  workspace.copy("sdks/csharp", "core");
  workspace.copy("sdks/unity", "package");
  workspace.copy("tests/conformance/drivers/csharp", "csharp-driver");
  await msbuild(workspace, "build", workspace.copy(DRIVER, "driver"), "--output", "bin");
  return player(workspace);
}

/** In a package installed from git, Unity ignores every asset that has no .meta file. */
async function checkMetaFiles(): Promise<void> {
  const files = globSync("sdks/{unity,csharp/src}/**/*", { cwd: ROOT }).filter((file) => !file.includes("~"));
  const metas = files.filter((file) => file.endsWith(".meta"));
  const expected = files.filter((file) => !file.endsWith(".meta")).map((file) => `${file}.meta`);
  assert.deepEqual(metas.sort(), expected.sort());
  const guids = metas.flatMap((file) => readFileSync(join(ROOT, file), "utf8").match(/^guid: [0-9a-f]{32}$/m) ?? []);
  assert.equal(new Set(guids).size, metas.length, "Each .meta file needs its own GUID");
}

/** Runs a game of `Games.cs`. Once it is playing, it must ping, see its allocation and shut down. */
async function expectToStayHealthy(workspace: Workspace, name: string): Promise<void> {
  await using server = new MockServer(await reservePort());
  await server.listen();
  const [file, ...args] = player(workspace);
  const env = { AGONES_SDK_GRPC_HOST: "", AGONES_SDK_HTTP_PORT: String(server.port) };
  await using game = new Program(file, [...args, "game", name], { env, cwd: workspace.path() });
  await game.prints(/playing/);
  server.script();
  const count = (path: string): number => server.requests.filter((request) => request.path === path).length;
  await eventually(() => assert.ok(count("/health") >= 3 && server.watches.size === 1, "pings and a watch"));
  server.publish("Allocated");
  assert.partialDeepStrictEqual(await game.ended, { code: 0, err: "" });
  assert.equal(count("/shutdown"), 1);
}

export const sdk: Sdk = {
  async build(workspace) {
    const driver = await buildPlayer(workspace);
    return { driver, example: { command: [...driver, "example"], fleet: "sdks/unity/Samples~/EchoGame/fleet.yaml" } };
  },
  checks: {
    format: (workspace) => checkCsharpFormat(workspace, "sdks/unity", DRIVER),
    analyzers: buildPlayer,
    "meta files": checkMetaFiles,
  },
  tests: {
    "health pings are automatic": (workspace) => expectAutomaticPings([...player(workspace), "example"]),
    "a destroyed component keeps working": (workspace) => expectToStayHealthy(workspace, "destroy"),
    "a disabled component keeps working": (workspace) => expectToStayHealthy(workspace, "disable"),
    "a subclass can hide Update and OnDestroy": (workspace) => expectToStayHealthy(workspace, "hide"),
    "a subclass can override Update and OnDestroy": (workspace) => expectToStayHealthy(workspace, "override"),
    "a new component takes over a destroyed one's pings": (workspace) => expectToStayHealthy(workspace, "replace"),
    async "a Shutdown just before quitting is sent"(workspace, env) {
      await workspace.run([...player(workspace), "quit"], { env });
      const response = await fetch(`http://127.0.0.1:${env.AGONES_SDK_HTTP_PORT}/gameserver`);
      assert.partialDeepStrictEqual(await response.json(), { status: { state: "Shutdown" } });
    },
  },
};
