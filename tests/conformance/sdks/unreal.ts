/** The Unreal plugin, with stand-ins for the engine. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { run } from "#tests/process-harness/program.ts";
import { expectAutomaticPings } from "../automatic-health.ts";
import { MockServer } from "../mock-server.ts";
import { reservePort } from "../modes.ts";
import type { Sdk } from "../sdk.ts";
import { checkCppFormat, cmake, cppcheck } from "../toolchains/cpp.ts";
import type { Environment, Workspace } from "../workspace.ts";

const DRIVER = "tests/conformance/drivers/unreal";

/** Runs a game for each way to stop or slow the pings, and counts those that precede its delayed Connect. */
function changePings(
  workspace: Workspace,
  env: Environment,
  setting: "default" | "ignore",
): Promise<{ readonly pings: number; readonly err: string }[]> {
  const play = async (change: string) => {
    await using server = new MockServer(await reservePort());
    await server.listen();
    const { code, err } = await run(workspace.path("build", "driver", "driver"), ["settings", change, setting], {
      env: { ...env, AGONES_SDK_HTTP_PORT: String(server.port) },
    });
    assert.equal(code, 0, err);
    const paths = server.requests.map(({ path }) => path);
    assert.ok(paths.includes("/ready"));
    return { pings: paths.indexOf("/gameserver"), err };
  };
  return Promise.all(["disable", "call", "zero", "slow"].map(play));
}

export const sdk: Sdk = {
  async build(workspace) {
    workspace.copy("sdks/unreal", "package");
    workspace.copy("sdks/cpp/cmake", "cmake");
    const program = join(await cmake(workspace, DRIVER, "driver"), "driver");
    return {
      driver: [program, "driver"],
      example: { command: [program, "example"], fleet: "sdks/unreal/example/fleet.yaml" },
    };
  },
  checks: {
    format: (workspace) => checkCppFormat(workspace, "unreal"),
    lint: (workspace) =>
      cppcheck(
        workspace,
        "--std=c++17",
        `--include=${DRIVER}/engine/Objects.h`,
        `--suppress=*:${DRIVER}/*`,
        "-Isdks/unreal/Agones/Source/Agones/Public",
        "sdks/unreal",
      ),
  },
  tests: {
    "health pings are automatic": (workspace) =>
      expectAutomaticPings([workspace.path("build", "driver", "driver"), "example"]),
    async "attempts to stop the pings can be ignored as in Agones, and Connect can be delayed"(workspace, env) {
      for (const { pings, err } of await changePings(workspace, env, "ignore")) {
        assert.ok(pings >= 2, `${pings} pings`);
        assert.equal(err.match(/bAllowStoppingHealthPings/g)?.length, 1);
      }
    },
    async "a game can stop or slow the pings by default"(workspace, env) {
      assert.deepEqual(
        await changePings(workspace, env, "default"),
        [0, 0, 0, 1].map((pings) => ({ pings, err: "" })),
      );
    },
    async "writes survive a long frame and an immediate exit"(workspace, env) {
      await workspace.run([workspace.path("build", "driver", "driver"), "lifecycle"], { env });
      const response = await fetch(`http://127.0.0.1:${env.AGONES_SDK_HTTP_PORT}/gameserver`);
      assert.partialDeepStrictEqual(await response.json(), {
        status: { state: "Shutdown", lists: { players: { capacity: "3", values: ["replaced"] } } },
      });
    },
  },
};
