/** Follows the README in a new clone. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { userPath } from "#local/user-path.ts";
import { hasKubectl, kubectl } from "#tests/process-harness/kubectl.ts";
import { killAll, processesOf } from "#tests/process-harness/processes.ts";
import { Program } from "#tests/process-harness/program.ts";
import { canUnshare, copySources, inNetworkOf, UNSHARE } from "./new-clone.ts";

// The README names the default ports, so the cluster gets a network of its own.
test.runIf(canUnshare)("the README's local commands and code work in order", async () => {
  const cwd = mkdtempSync("/tmp/stadion-readme-");
  onTestFinished(() => {
    killAll(processesOf(cwd));
    rmSync(cwd, { recursive: true, force: true });
  });
  copySources(cwd);
  const PATH = [userPath(process.env.PATH ?? ""), ...(hasKubectl ? [dirname(kubectl())] : [])].join(delimiter);
  const env = {
    PATH,
    npm_config_audit: "false",
    npm_config_prefer_offline: "true",
    npm_config_update_notifier: "false",
  };
  const shell = ([file = "env", ...args]: readonly string[], script: string) =>
    new Program(file, [...args, "bash", "-ec", script], { cwd, env });
  const succeeds = async (program: Program): Promise<string> => {
    const { code, out, err } = await program.ended;
    expect(code, out + err).toBe(0);
    expect(err).not.toContain("Warning");
    return out;
  };

  const page = readFileSync(join(cwd, "README.md"), "utf8");
  const [first, ...blocks] = page.matchAll(/([^\n]*)\n\n```(\w+)\n(.*?)^```$/gms);
  // That block's other command is `npm test`, which has its own job. The installation needs the outside network.
  const [start = ""] = first?.[3]?.split("#") ?? [];
  await succeeds(shell([], `${start} -- --help`));
  const cluster = shell(UNSHARE, `exec ${start}`);
  await cluster.prints(/Ctrl-C stops it/);
  const beside = (script: string) => shell(inNetworkOf(cluster.pid), script);

  let output = "";
  for (const [, introduction = "", language, code = ""] of blocks) {
    if (language !== "sh") {
      writeFileSync(join(cwd, /`(.+?)`/.exec(introduction)?.[1] ?? ""), code);
      continue;
    }
    output += await succeeds(beside(code));
  }
  expect(output).toMatch(/Welcome to dunes\s+Completed\n/);
  const dashboard = beside("npx stadion dashboard");
  await dashboard.prints(/http:\/\//);
  dashboard.ctrlC();
  await dashboard.ended;
  if (hasKubectl) await succeeds(beside("kubectl --kubeconfig .stadion/kubeconfig get fleets"));
  // The guide's `stadion` command finds the cluster from outside the clone.
  const guide = readFileSync(join(cwd, "docs/guides/running-locally.md"), "utf8");
  const [, getCommand] = /## Get the `stadion` command.*?```sh\n(.*?)```/s.exec(guide) ?? [];
  await succeeds(beside(`export HOME="$PWD/home"\n${getCommand}cd /\nstadion rollout status packaged-game`));
  // Under the first fleet's name, the manifest's servers replace those of `run`, and serve the same matchmaker.
  const manifest = "examples/arena/fleet.yaml";
  await succeeds(beside(`sed -i s/packaged-game/my-game/ ${manifest}; npx stadion apply -f ${manifest}`));
  expect(await succeeds(beside("npx stadion rollout status my-game; node matchmaker/match.mjs"))).toContain(
    "Welcome to dunes",
  );
  expect((await beside("npx stadion stop").ended).code).toBe(0);
  expect((await cluster.ended).code).toBe(0);
});
