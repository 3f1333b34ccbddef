/** The Unity package on Mono, with stand-ins for the engine. */
import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expectAutomaticPings } from "../automatic-health.ts";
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
    async "a Shutdown just before quitting is sent"(workspace, env) {
      await workspace.run([...player(workspace), "quit"], { env });
      const response = await fetch(`http://127.0.0.1:${env.AGONES_SDK_HTTP_PORT}/gameserver`);
      assert.partialDeepStrictEqual(await response.json(), { status: { state: "Shutdown" } });
    },
  },
};
