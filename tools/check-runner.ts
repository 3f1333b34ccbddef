/** `npm run check -- runner`: runs gofmt, go vet, Staticcheck and go test on the runner and the forwarder. */
import { spawnSync } from "node:child_process";
import { GO, goVersion, RUNNER_SOURCE } from "./images/runner.ts";

const STATICCHECK = "honnef.co/go/tools/cmd/staticcheck@v0.8.2";

if (goVersion() === undefined) {
  console.error(`error: checking the runner needs ${GO} on the PATH`);
  process.exit(1);
}
for (const [file = "", ...args] of [
  ["gofmt", "-s", "-d", "."],
  ["go", "vet", "./..."],
  ["go", "run", STATICCHECK, "./..."],
  ["go", "test", "./..."],
]) {
  const { status, stdout } = spawnSync(file, args, { cwd: RUNNER_SOURCE, stdio: ["ignore", "pipe", "inherit"] });
  process.stdout.write(stdout ?? "");
  // gofmt succeeds even if it prints a difference.
  if (status !== 0 || (file === "gofmt" && stdout.length > 0)) process.exitCode = 1;
}
