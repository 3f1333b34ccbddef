/**
 * `--players-command` on a local cluster. A file stands in for the game's answer.
 *
 * @module-tag slow
 * @module-tag full
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { useCluster } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";

const cluster = useCluster("--no-quick-start");
const LONG = { within: 90_000, every: 500 };

/** Returns the file with the game's answer. A game's stop prints more than `why` shows. */
async function runFleet(name: string, ...flags: string[]): Promise<string> {
  const file = join(cluster.home, name);
  writeFileSync(file, "0");
  const game = `trap 'rm "$0.up"; seq 50; echo saved >> "$0.saves"; exit 0' TERM; touch "$0.up"; echo up; while :; do sleep 0.2; done`;
  const query = `--players-command=test -e ${file}.up && cat ${file}`;
  await cluster.stadion(["run", `--name=${name}`, "--ready-on-log=up", query, ...flags, "--", "sh", "-c", game, file]);
  return file;
}

const json = async (command: string) => JSON.parse(await cluster.stadion(`${command} -o json`));
const endOf = (id: string) =>
  eventually(async () => {
    const { outcome, endCause } = await json(`match get ${id}`);
    expect(outcome).toBeTruthy();
    return `${outcome} ${endCause}`;
  }, LONG);

test.concurrent.for([
  ["reused", ["--reuse"]],
  ["launched", ["--reuse", "--parameter=MAP=a"]],
] as const)(
  "each match of a %s server ends when it is empty, and saves",
  { timeout: 240_000 },
  async ([name, flags]) => {
    const file = await runFleet(name, "--max-empty-seconds=10", ...flags);
    for (const id of [`${name}-1`, `${name}-2`]) {
      writeFileSync(file, "2");
      const { status } = await json(`allocate ${name} --match-id ${id} --wait 50s --claim-timeout 60s`);
      await eventually(async () => {
        const server = await json(`get gs ${status.gameServerName}`);
        expect(server.status.counters.players.count).toBe(2);
        expect(server.metadata.annotations).toHaveProperty(["agones.dev/sdk-claimed"]);
      }, LONG);
      writeFileSync(`${file}.saves`, "");
      writeFileSync(file, "0");
      expect(await endOf(id)).toBe("Completed Completed");
      await eventually(async () => expect((await json(`why --match-id ${id}`)).summary).toContain("no players for 10"));
      expect(readFileSync(`${file}.saves`, "utf8")).toContain("saved");
      const { startedAt } = await json(`why --match-id ${id}`);
      await eventually(async () => expect(await cluster.stadion("get events -o json")).toContain(`at ${startedAt}: `));
    }
  },
);

test.concurrent("a game that stops answering fails its match", { timeout: 180_000 }, async () => {
  const file = await runFleet("silent", "--max-silent-seconds=5", "--max-empty-seconds=600");
  const { status } = await json("allocate silent --match-id silent");
  writeFileSync(file, "busy");
  expect(await endOf("silent")).toBe("Failed HealthTimeout");
  for (const subject of ["--match-id silent", status.gameServerName, "fleet/silent"])
    await eventually(async () => expect((await json(`why ${subject}`)).advice).toContain("--max-silent-seconds"));
  expect((await json("why --match-id silent")).summary).toContain("stopped answering");
});

test.concurrent("run and why show a query's error, although the game prints on", {
  tags: "full",
  timeout: 120_000,
}, async () => {
  const flags = ["--name=broken", "--timeout=15", "--ready-on-log=up", "--players-command=no-such-tool | cat"];
  const game = "echo up; while :; do seq 20; sleep 1; done";
  const error = /--players-command gave no number: .*no-such-tool.*not found/;
  expect(await cluster.tryStadion(["run", ...flags, "--", "sh", "-c", game])).toMatchObject({
    code: 5,
    err: expect.stringMatching(error),
  });
  const [server] = await cluster.servers("broken", 1, ["Scheduled"]);
  for (const subject of ["broken", server?.metadata.name])
    expect(await cluster.stadion(`why ${subject}`)).toMatch(error);
});

test.concurrent("a manifest is checked against the wrapper in its image's mapping", async () => {
  await cluster.stadion("images add mapped -- sh wrap.mjs --ready-on-port --players-command=$(MAP) -- game");
  const apply = (launch: object) => {
    const template = { spec: { containers: [{ name: "game", image: "mapped" }] } };
    const spec = {
      replicas: 0,
      template: { spec: { ports: [{ name: "game", containerPort: 7654 }], launch, template } },
    };
    const fleet = { apiVersion: "agones.dev/v1", kind: "Fleet", metadata: { name: "mapped" }, spec };
    return cluster.tryStadion("apply -f -", { input: JSON.stringify(fleet) });
  };
  expect(await apply({ when: "Allocated", parameters: [{ name: "MAP" }] })).toMatchObject({
    code: 1,
    err: expect.stringContaining('Write "$MAP"'),
  });
  expect(await apply({ readyOnPort: "game" })).toMatchObject({
    code: 0,
    err: expect.stringContaining("second Ready()"),
  });
});
