/**
 * A host that runs games without an SDK, is restarted as a service, and is restored from a backup.
 * @module-tag slow
 * @module-tag full
 */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { saveNodeName } from "#local/node-name.ts";
import { SqliteDatabase } from "#local-kube/store/sqlite-database.ts";
import { snapshotStore } from "#local-kube/store/sqlite-snapshot.ts";
import { Cluster, ROOT } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { isAlive, killAll } from "#tests/process-harness/processes.ts";
import { echoedToken } from "#tests/process-harness/teeworlds.ts";

const cluster = new Cluster();
const restored = new Cluster();
const unit = readFileSync(join(ROOT, "deploy/systemd/stadion.service"), "utf8");
const serviceFlags = /^ExecStart=.*/m.exec(unit)?.[0].match(/--[\w-]+/g) ?? [];

beforeAll(async () => {
  // As if the cluster had been created on another machine.
  await saveNodeName(cluster.dataDir, "old-host");
  await cluster.start(...serviceFlags);
});
afterAll(() => Promise.all([cluster.end(), restored.end()]));

test.skipIf(!existsSync("/usr/games/teeworlds-server"))(
  "the Teeworlds example responds to a client",
  { tags: "slow" },
  async () => {
    await cluster.stadion(["images", "add", "teeworlds", "--", process.execPath, join(ROOT, "dist/wrap.mjs")]);
    await cluster.stadion(["apply", "-f", join(ROOT, "examples/teeworlds/fleet.yaml")]);
    for (const { status } of await cluster.servers("teeworlds", 2))
      expect(await echoedToken(status?.ports?.[0]?.port, "12345678")).toBe("12345678");
    await cluster.stadion("delete fleet teeworlds");
    await cluster.servers("teeworlds", 0);
  },
);

test("a wrapped match survives restarts of the service and the SDK server, and is replaced when it exits", {
  tags: "slow",
}, async () => {
  await cluster.stadion([
    ..."run --name plain --ready-on-log ^up.\\d+ -- sh -c".split(" "),
    "echo up $(PORT); exec sleep 600",
  ]);
  await cluster.stadion("allocate plain");
  const name = (await cluster.servers("plain", 1, ["Allocated"]))[0]?.metadata.name ?? "";
  const log = (await cluster.containers()).get(name)?.logFile ?? "";
  const games = cluster.processes().filter(({ command }) => command[0] === "sleep");

  cluster.supervisor.signal("SIGTERM");
  expect((await cluster.supervisor.ended).code).toBe(0);
  killAll([cluster.part("node-agent")]);
  await eventually(() => expect(readFileSync(log, "utf8")).toMatch(/retrying\n$/));
  await cluster.start("--no-quick-start");
  await eventually(() => expect(readFileSync(log, "utf8")).toMatch(/works again\n$/));
  await cluster.server(name, "Allocated");
  expect(games.map(({ pid }) => isAlive(pid))).toEqual([true]);

  killAll(games);
  expect((await cluster.servers("plain", 1))[0]?.metadata.name).not.toBe(name);
});

test("a wrapped game gets its arguments as typed, an open console and its stop command", async () => {
  const saved = join(cluster.home, "saved");
  const script = 'echo up; read -r line; echo "$1 $line" >"$0"';
  const flags = ["--name=console", "--ready-on-log=up", "--stop-command=save $$"];
  await cluster.stadion(["run", ...flags, "--", "sh", "-c", script, saved, "ca$$h"]);
  await cluster.stadion("delete fleet console");
  await eventually(() => expect(readFileSync(saved, "utf8")).toBe("ca$$h save $$\n"));
});

test("a wrapped game that crashes in a match becomes Unhealthy with its exit code", { tags: "slow" }, async () => {
  const script = "ulimit -c 0; trap 'echo bad map; kill -SEGV $$' USR1; echo up; while :; do sleep 0.05; done";
  await cluster.stadion([
    "run",
    "--name=fragile",
    "--ready-on-log=up",
    "--drain-signal=USR1",
    "--",
    "sh",
    "-c",
    script,
  ]);
  await cluster.stadion("allocate fragile");
  const name = (await cluster.servers("fragile", 1, ["Allocated"]))[0]?.metadata.name;
  const path = `/apis/agones.dev/v1/namespaces/default/gameservers/${name}`;
  const body = { metadata: { annotations: { "stadion.dev/drain-reason": "Maintenance" } } };
  await cluster.ask({ method: "PATCH", path, body, headers: { "content-type": "application/merge-patch+json" } });
  await eventually(async () =>
    expect(await cluster.stadion("get events")).toMatch(new RegExp(`Unhealthy.*${name}.*code 139: bad map`)),
  );
  await cluster.stadion("delete fleet fragile");
});

test("a store snapshot taken during large writes contains every write acknowledged before it", {
  tags: "slow",
}, async () => {
  const path = "/api/v1/namespaces/default/configmaps";
  let acknowledged = 0;
  const body = (count: number) => ({
    metadata: { name: "load" },
    data: { count: `${count}`, padding: `${count}`.repeat(400_000) },
  });
  await cluster.ask({ method: "POST", path, body: body(0) });
  const write = async (): Promise<void> => {
    for (; acknowledged < 40; acknowledged++)
      expect((await cluster.ask({ method: "PUT", path: `${path}/load`, body: body(acknowledged + 1) })).code).toBe(200);
  };
  let isWriting = true;
  const writing = write().finally(() => {
    isWriting = false;
  });
  for (let index = 0; isWriting; index++) {
    const [before, copy] = [acknowledged, join(cluster.home, `copy-${index}`)];
    await snapshotStore(join(cluster.dataDir, "store"), copy);
    const database = new SqliteDatabase(copy);
    const row = database.slice(0, 10_000).rows.find(({ key }) => key.endsWith("load"));
    database.close();
    expect(Number(JSON.parse(new TextDecoder().decode(row?.value)).data.count)).toBeGreaterThanOrEqual(before);
  }
  await writing;
});

test("a backup of a running cluster restores its fleets and credentials, with new servers", async () => {
  await cluster.stadion([..."run --name saved --ready-on-log up -- sh -c".split(" "), "echo up; exec sleep 600"]);
  await cluster.stadion("allocate saved");
  const { uid } = (await cluster.fleet("saved")).metadata;
  const archive = join(cluster.home, "backup.tar.gz");
  await cluster.stadion(["backup", archive]);
  expect(await cluster.tryStadion(["restore", archive])).toMatchObject({ code: 2 });
  await cluster.end();

  await restored.stadion(["restore", archive]);
  await restored.start();
  const [server] = await restored.servers("saved", 1);
  expect(isAlive(await restored.pid(server?.metadata.name))).toBe(true);
  expect((await restored.fleet("saved")).metadata.uid).toBe(uid);
  expect(server?.status?.nodeName).toBe("old-host");
  expect(await restored.stadion("why saved")).toContain("No failures are recorded.");
  expect(restored.access).toMatchObject({ token: cluster.access.token, authority: cluster.access.authority });
  await expect(restored.fleet("simple-game-server")).rejects.toThrow(/404/);
  expect(await restored.end()).toEqual([]);
});
