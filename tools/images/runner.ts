/** Compiles the runner and the forwarder, the Go programs in `runner/`. */
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdtempDisposableSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Files } from "./archive.ts";
import { ROOT } from "./programs.ts";

export const RUNNER_SOURCE: string = join(ROOT, "runner");

const MINIMUM = /^go (\S+)/m.exec(readFileSync(join(RUNNER_SOURCE, "go.mod"), "utf8"))?.[1] ?? "";
/** For messages. */
export const GO = `Go ${MINIMUM} or later`;

const goSetting = (name: string): string =>
  spawnSync("go", ["env", name], { cwd: RUNNER_SOURCE, encoding: "utf8" }).stdout?.trim() ?? "";

/** Such as `1.27.5`. Undefined if Go is missing or too old. */
export function goVersion(): string | undefined {
  const version = /^go([\d.]+)/.exec(goSetting("GOVERSION"))?.[1];
  return version && version.localeCompare(MINIMUM, "en", { numeric: true }) >= 0 ? version : undefined;
}

/** Writes a static program for Linux, by default for this machine's architecture. */
export const compileRunner = (file: string, arch?: string): void => compile(".", file, arch);

/** `runner forward` expects it in the runner's folder. */
export const compileForwarder = (folder: string): void => compile("./forwarder", join(folder, "forwarder"));

function compile(source: string, file: string, arch: string = process.arch === "x64" ? "amd64" : process.arch): void {
  execFileSync("go", ["build", "-trimpath", "-buildvcs=false", "-ldflags=-s -w", "-o", file, source], {
    cwd: RUNNER_SOURCE,
    env: { ...process.env, CGO_ENABLED: "0", GOOS: "linux", GOARCH: arch },
    stdio: ["ignore", 2, 2],
  });
}

export function runnerFiles(): Files {
  using folder = mkdtempDisposableSync(join(tmpdir(), "stadion-runner-"));
  compileRunner(join(folder.path, "runner"));
  compileForwarder(folder.path);
  // Where Go's own distributions keep it.
  const license = join(goSetting("GOROOT"), "LICENSE");
  return new Map([
    ["/runner", readFileSync(join(folder.path, "runner"))],
    ["/forwarder", readFileSync(join(folder.path, "forwarder"))],
    ["/usr/share/doc/stadion/LICENSE", readFileSync(join(ROOT, "LICENSE"))],
    ...(existsSync(license) ? [["/usr/share/doc/go/LICENSE", readFileSync(license)] as const] : []),
  ]);
}
