import { join } from "node:path";
import type { Sdk } from "../sdk.ts";
import { checkCppFormat, cmake, cppcheck } from "../toolchains/cpp.ts";

export const sdk: Sdk = {
  async build(workspace) {
    await workspace.run(["cmake", "--install", await cmake(workspace, "sdks/cpp", "package")]);
    const driver = await cmake(workspace, "tests/conformance/drivers/cpp", "driver");
    // Many games disable both features, so the public headers must not need them.
    const example = await cmake(workspace, "sdks/cpp/example", "example", "-fno-exceptions -fno-rtti");
    return {
      driver: [join(driver, "driver")],
      example: { command: [join(example, "echo-game")], fleet: "sdks/cpp/example/fleet.yaml" },
    };
  },
  checks: {
    format: (workspace) => checkCppFormat(workspace, "cpp"),
    lint: (workspace) =>
      cppcheck(workspace, "--std=c++23", "-Isdks/cpp/include", "sdks/cpp/src", "sdks/cpp/example/main.cc"),
  },
  tests: {
    "can be shared, closed and destroyed while in use": (workspace, env) =>
      workspace.run([workspace.path("build", "driver", "lifetime-test")], { env }),
  },
};
