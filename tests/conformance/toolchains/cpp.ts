/** Builds and checks C++ code. */
import { existsSync, globSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT, type Workspace } from "../workspace.ts";

/** `.ci/setup-native-sdks` pins the version of `g++`, because each version adds warnings. */
const CXX = process.env.CXX || "g++";

/** Builds a CMake project in `build/NAME` with warnings as errors, and returns that folder. */
export async function cmake(workspace: Workspace, source: string, name: string, flags = ""): Promise<string> {
  const folder = workspace.path("build", name);
  // CMake ignores CXX in a folder that it has already configured.
  const marker = join(folder, `compiler-${encodeURIComponent(CXX)}`);
  if (!existsSync(marker)) rmSync(folder, { recursive: true, force: true });
  const options = [
    `-DCMAKE_INSTALL_PREFIX=${workspace.path("prefix")}`,
    `-DCMAKE_CXX_FLAGS=-Wall -Wextra -Wshadow -Werror ${flags}`,
  ];
  await workspace.run(["cmake", "-S", workspace.copy(source, name), "-B", folder, ...options], { env: { CXX } });
  writeFileSync(marker, "");
  await workspace.run(["cmake", "--build", folder]);
  return folder;
}

/** Checks an SDK and its driver against the SDK's `.clang-format`. */
export async function checkCppFormat(workspace: Workspace, id: string): Promise<void> {
  const files = globSync(`{sdks,tests/conformance/drivers}/${id}/**/*.{h,cc,cpp}`, {
    cwd: ROOT,
    exclude: ["**/CMakeFiles"],
  });
  await workspace.run(["clang-format", `--style=file:sdks/${id}/.clang-format`, "--dry-run", "--Werror", ...files], {
    cwd: ROOT,
  });
}

export async function cppcheck(workspace: Workspace, ...args: readonly string[]): Promise<void> {
  const flags = ["--enable=warning,performance,portability", "--error-exitcode=1", "--quiet"];
  await workspace.run(["cppcheck", ...flags, ...args], { cwd: ROOT });
}
