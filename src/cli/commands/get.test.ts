/** @module-tag extra */
import { expect, test } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import { buffer } from "#api/autoscaling/testing/autoscaler-fixture.ts";
import { NODES } from "#api/core/resources.ts";
import { parseJson } from "#api/meta/json.ts";
import { gameServer, openCommandLine } from "#tests/cli-harness/command-line.ts";

/** Rows and columns of what was printed. */
const cells = (text: string) => text.split("\n").map((line) => line.split(/ {2,}/));

test("prints the API server's table columns by default", { tags: "main" }, async () => {
  const { client, run } = await openCommandLine();
  await client.create(GAMESERVERS, gameServer("a"));
  await client.create(GAMESERVERS, gameServer("a-longer-name"));
  const { code, out, err } = await run("get gs");
  expect({ code, err }).toEqual({ code: 0, err: "" });
  const [head, first, second] = cells(out);
  expect(head).toEqual(["NAME", "STATE", "ADDRESS", "PORT", "NODE", "AGE"]);
  expect(first?.slice(0, 2)).toEqual(["a", "PortAllocation"]);
  expect(second?.[0]).toBe("a-longer-name");
});

test("shows more columns for autoscalers than kubectl's name and age", { tags: "main" }, async () => {
  const { client, run, start } = await openCommandLine();
  const created = await client.create(FLEETAUTOSCALERS, {
    apiVersion: "autoscaling.agones.dev/v1",
    kind: "FleetAutoscaler",
    metadata: { name: "a", namespace: "default" },
    spec: { fleetName: "arena", policy: buffer },
  });
  await client.updateStatus(FLEETAUTOSCALERS, {
    ...created,
    status: { currentReplicas: 2, desiredReplicas: 5, ableToScale: true, scalingLimited: false },
  });
  const head = ["NAME", "FLEET", "POLICY", "CURRENT", "DESIRED", "ABLE", "LIMITED", "AGE"];
  const row = ["a", "arena", "Buffer", "2", "5", "true", "false"];
  const [shown, first] = cells((await run("get fas")).out);
  expect([shown, first?.slice(0, -1)]).toEqual([head, row]);
  const watching = start("watch fleetautoscalers");
  await expect.poll(() => watching.out.length).toBe(2);
  await client.delete(FLEETAUTOSCALERS, "default", "a");
  await expect.poll(() => watching.out.length).toBe(3);
  watching.ctrlC();
  await watching.ended;
  expect(watching.out.slice(1).map((line) => line.split(/ {2,}/).slice(0, -1))).toEqual([row, row]);
});

test("accepts every alias of a kind, as KIND NAME or KIND/NAME", async () => {
  const { client, run } = await openCommandLine();
  await client.create(GAMESERVERS, gameServer("a"));
  const names = ["gameserver", "gs", "GameServer", "gameservers.agones.dev", "gameservers.v1.agones.dev"];
  for (const word of ["gameservers", ...names]) {
    expect(await run(`get ${word} a -o name`)).toMatchObject({ code: 0, out: "gameservers/a" });
    expect(await run(`get ${word}/a -o name`)).toMatchObject({ code: 0, out: "gameservers/a" });
  }
});

test("an unknown kind is reported with the available kinds", async () => {
  const { run } = await openCommandLine();
  const { code, out, err } = await run("get tournaments");
  expect({ code, out }).toEqual({ code: 2, out: "" });
  expect(err).toMatch(/^error: unknown resource type "tournaments"; available types: .*fleets, .*gameservers, /);
  expect(err).not.toContain("tokenreviews");
});

test.each([
  ["gamservers", "gameservers"],
  ["gameserverss", "gameservers"],
  ["fleat", "fleet"],
  ["pod.s", "pods"],
])("for %s, suggests the intended kind: %s", async (typed, meant) => {
  const { run } = await openCommandLine();
  expect(await run(`get ${typed}`)).toEqual({
    code: 2,
    out: "",
    err: `error: unknown resource type "${typed}": did you mean ${meant}?`,
  });
});

test("prints several names under one header, and reports the missing ones", async () => {
  const { client, run } = await openCommandLine();
  for (const name of ["a", "b", "c"]) await client.create(GAMESERVERS, gameServer(name));
  const shown = await run("get gs a nope c");
  expect({ ...shown, out: cells(shown.out).map(([name]) => name) }).toEqual({
    code: 1,
    out: ["NAME", "a", "c"],
    err: 'error: gameservers.agones.dev "nope" not found',
  });
  expect(await run("get gs/a gs/b -o name")).toEqual({ code: 0, out: "gameservers/a\ngameservers/b", err: "" });
  expect(parseJson((await run("get gs a b -o json")).out)).toMatchObject({
    kind: "List",
    apiVersion: "v1",
    items: [{ kind: "GameServer", metadata: { name: "a" } }, { metadata: { name: "b" } }],
  });
});

test("several kinds are shown one after another", async () => {
  const { client, run } = await openCommandLine();
  await client.create(GAMESERVERS, gameServer("a"));
  const { code, out, err } = await run("get gs,fleets,namespaces");
  expect({ code, err }).toEqual({ code: 0, err: "No fleets found in namespace default." });
  const [servers = "", namespaces = ""] = out.split("\n\n");
  expect(cells(servers).map(([name]) => name)).toEqual(["NAME", "a"]);
  expect(cells(namespaces)[1]?.slice(0, 2)).toEqual(["default", "Active"]);
  const list = parseJson((await run("get gs,namespaces -o json")).out) as { items: { kind: string }[] };
  expect(new Set(list.items.map(({ kind }) => kind))).toEqual(new Set(["GameServer", "Namespace"]));
});

test("-o jsonpath works on one object, several objects and lists", async () => {
  const { client, run } = await openCommandLine();
  for (const name of ["a", "b"]) await client.create(GAMESERVERS, gameServer(name));
  expect((await run("get gs a -o jsonpath={.status.state}")).out).toBe("PortAllocation");
  expect((await run("get gs -o jsonpath={.items[*].metadata.name}")).out).toBe("a b");
  expect((await run("get gs a b -o jsonpath={.items[*].metadata.name}")).out).toBe("a b");
  const range = 'jsonpath={range .items[*]}{.metadata.name}{"\\n"}{end}';
  expect((await run(["get", "gs", "-o", range])).out).toBe("a\nb");
  expect(await run("get gs -o jsonpath={.items")).toMatchObject({
    code: 2,
    err: expect.stringContaining("unclosed {"),
  });
  expect((await run("get gs -o go-template={{.x}}")).err).toContain(
    "Allowed choices are table, wide, json, yaml, name, jsonpath=TEMPLATE.",
  );
});

test("fails for a missing object, but not for an empty list", async () => {
  const { run } = await openCommandLine();
  for (const format of ["table", "json", "name"])
    expect(await run(`get gs nope -o ${format}`)).toEqual({
      code: 1,
      out: "",
      err: 'error: gameservers.agones.dev "nope" not found',
    });
  expect(await run("get gs")).toEqual({ code: 0, out: "", err: "No gameservers found in namespace default." });
  expect(await run("get gs -A")).toEqual({ code: 0, out: "", err: "No gameservers found." });
  expect(await run("get nodes")).toEqual({ code: 0, out: "", err: "No nodes found." });
});

test("--output json and yaml print the stored object with exact int64 values", async () => {
  const { client, run } = await openCommandLine();
  const counters = { rooms: { count: 9007199254740993n, capacity: 9223372036854775807n } };
  await client.create(GAMESERVERS, { ...gameServer("a"), spec: { ...gameServer("a").spec, counters } });
  const json = await run("get gs a -o json");
  expect(parseJson(json.out)).toMatchObject({ kind: "GameServer", metadata: { name: "a" }, spec: { counters } });
  const yaml = await run("get gs a -o yaml");
  expect(yaml.out).toContain("kind: GameServer\n");
  expect(yaml.out).toContain("count: 9007199254740993\n");
  const list = await run("get gs -o json");
  expect(parseJson(list.out)).toMatchObject({ kind: "GameServerList", items: [{ metadata: { name: "a" } }] });
});

test("-l selects by label, and -A shows namespaces", async () => {
  const { client, run } = await openCommandLine();
  await client.create(GAMESERVERS, gameServer("a", { mode: "duel" }));
  await client.create(GAMESERVERS, gameServer("b"));
  expect((await run("get gs -l mode=duel -o name")).out).toBe("gameservers/a");
  expect(cells((await run("get gs -A")).out)[1]?.slice(0, 2)).toEqual(["default", "a"]);
});

test("--no-headers prints only the rows", async () => {
  const { client, run } = await openCommandLine();
  await client.create(NODES, { apiVersion: "v1", kind: "Node", metadata: { name: "a" } });
  expect(cells((await run("get nodes --no-headers")).out).map(([name]) => name)).toEqual(["a"]);
});

test("-o wide adds columns to the table", async () => {
  const { client, run } = await openCommandLine();
  await client.create(NODES, { apiVersion: "v1", kind: "Node", metadata: { name: "a" } });
  const [narrow = [], wide = []] = [await run("get nodes"), await run("get nodes -o wide")].map(
    ({ out }) => cells(out)[0],
  );
  expect(wide.slice(0, narrow.length)).toEqual(narrow);
  expect([narrow, wide].map((header) => header.includes("INTERNAL-IP"))).toEqual([false, true]);
});

test.each([
  ["get gs a -A", "a name cannot be combined with --all-namespaces"],
  ["get gs a -l x=y", "a name cannot be combined with --selector"],
  ["get gs/a/b", 'expected KIND NAME… or KIND/NAME…, found "gs/a/b"'],
  ["get gs/", 'expected KIND NAME… or KIND/NAME…, found "gs/"'],
])("%s is rejected with an error message", async (command, message) => {
  const { run } = await openCommandLine();
  expect(await run(command)).toEqual({ code: 2, out: "", err: `error: ${message}` });
});

test("watch prints existing objects and then each change under one header, until Ctrl-C", async () => {
  const { client, start } = await openCommandLine();
  await client.create(GAMESERVERS, gameServer("a"));
  const watching = start("watch gameservers");
  await expect.poll(() => watching.out.length).toBe(2);
  const created = await client.create(GAMESERVERS, gameServer("b-longer"));
  await expect.poll(() => watching.out.length).toBe(3);
  await client.delete(GAMESERVERS, "default", created.metadata.name ?? "");
  await expect.poll(() => watching.out.length).toBe(4);
  watching.ctrlC();
  expect((await watching.ended).code).toBe(0);
  expect(watching.out.map((line) => line.split(/ +/)[0])).toEqual(["NAME", "a", "b-longer", "b-longer"]);
});

test("get all lists game servers but not namespaces, and reports when there are no objects", async () => {
  const { run, client } = await openCommandLine();
  expect(await run("get all")).toEqual({ code: 0, out: "", err: "No objects found." });
  await client.create(GAMESERVERS, gameServer("a"));
  const { code, out, err } = await run("get all");
  expect({ code, err }).toEqual({ code: 0, err: "" });
  expect(out.split("\n").map((line) => line.split(/ +/)[0])).toEqual(["NAME", "a"]);
  expect((await run("get all -o name")).out).toBe("gameservers/a");
});

test("watch exits without an error when its output is closed", async () => {
  const { start, client } = await openCommandLine();
  await client.create(GAMESERVERS, gameServer("a"));
  const watching = start("watch gameservers");
  await expect.poll(() => watching.out.length).toBe(2);
  watching.stopReading();
  expect(await watching.ended).toMatchObject({ code: 0, err: "" });
});

test("watch reports an empty list, and prints the header with the first row", async () => {
  const { client, start } = await openCommandLine();
  const watching = start("watch gs b");
  await expect.poll(() => watching.err).toEqual(["No gameservers found in namespace default."]);
  await client.create(GAMESERVERS, gameServer("a"));
  await client.create(GAMESERVERS, gameServer("b"));
  await expect.poll(() => watching.out.map((line) => line.split(/ +/)[0])).toEqual(["NAME", "b"]);
  watching.ctrlC();
  await watching.ended;
});
