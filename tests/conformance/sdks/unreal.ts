/** The Unreal plugin, with stand-ins for the engine. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { expectAutomaticPings } from "../automatic-health.ts";
import { MockServer } from "../mock-server.ts";
import { reservePort } from "../modes.ts";
import type { Sdk } from "../sdk.ts";
import { checkCppFormat, cmake, cppcheck } from "../toolchains/cpp.ts";

const DRIVER = "tests/conformance/drivers/unreal";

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
        `--include=${DRIVER}/engine/Objects.h`,
        `--suppress=*:${DRIVER}/*`,
        "-Isdks/unreal/Agones/Source/Agones/Public",
        "sdks/unreal",
      ),
  },
  tests: {
    "health pings are automatic": (workspace) =>
      expectAutomaticPings([workspace.path("build", "driver", "driver"), "example"]),
    async "pings continue when their properties change, and Connect can be delayed"(workspace, env) {
      await using server = new MockServer(await reservePort());
      await server.listen();
      await workspace.run([workspace.path("build", "driver", "driver"), "settings"], {
        env: { ...env, AGONES_SDK_HTTP_PORT: String(server.port) },
      });
      const paths = server.requests.map(({ path }) => path);
      assert.deepEqual(paths.slice(0, 2), ["/health", "/health"]);
      assert.ok(paths.includes("/ready"));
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
