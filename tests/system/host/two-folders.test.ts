/**
 * Two checkouts of one game, with the same image tag, on a real local cluster.
 * @module-tag slow
 */
import { cpSync, mkdirSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { Cluster } from "#tests/process-harness/cluster.ts";

const gameOf = (build: string) =>
  `require("http").createServer((_, response) => response.end("${build}")).listen(process.env.PORT, "127.0.0.1");`;

test("each fleet's servers run its own folder, also after a restore", { tags: "full", timeout: 180_000 }, async () => {
  const cluster = new Cluster();
  onTestFinished(async () => expect(await cluster.end()).toEqual([]));
  await cluster.start("--no-quick-start");
  const { home, dataDir } = cluster;
  writeFileSync(join(home, "namespace.yaml"), "{ apiVersion: v1, kind: Namespace, metadata: { name: staging } }");
  await cluster.stadion("apply -f namespace.yaml", { cwd: home });
  const fleets = ["default", "staging"].flatMap((namespace) =>
    ["plain", "copied"].map((name) => ({ namespace, name })),
  );
  for (const { namespace, name } of fleets) {
    const cwd = join(home, namespace, name);
    mkdirSync(cwd, { recursive: true });
    writeFileSync(join(cwd, "game.cjs"), gameOf(namespace));
    const flags = `--image ${name}:1 --replicas 0 --protocol TCP --ready-on-port${name === "copied" ? " --copy ." : ""}`;
    await cluster.stadion(`init ${name} ${flags} -- node game.cjs`, { cwd });
    await cluster.stadion(`apply -f fleet.yaml -n ${namespace}`, { cwd });
  }
  const builds = () =>
    Promise.all(
      fleets.map(async ({ namespace, name }) => {
        await cluster.stadion(`scale fleet ${name} -n ${namespace} --replicas 1`);
        const { status } = JSON.parse(await cluster.stadion(`allocate ${name} -n ${namespace} --wait 45 -o json`));
        return (await fetch(`http://${status.address}:${status.ports[0].port}`)).text();
      }),
    );
  const own = fleets.map(({ namespace }) => namespace);
  expect(await builds()).toEqual(own);
  expect((await cluster.fleet("plain")).status?.rollout?.revision).toBe(1);

  await cluster.stadion("backup backup.tar.gz", { cwd: home });
  await cluster.stop();
  renameSync(dataDir, `${dataDir}.old`);
  await cluster.stadion("restore backup.tar.gz", { cwd: home });
  cpSync(join(`${dataDir}.old`, "build-snapshots"), join(dataDir, "build-snapshots"), { recursive: true });
  await cluster.start("--no-quick-start");
  expect(await builds()).toEqual(own);
});
