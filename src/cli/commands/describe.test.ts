/** @module-tag extra */
import { expect, test } from "vitest";
import { parse } from "yaml";
import { FLEETS, GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { FLEETAUTOSCALERS } from "#api/autoscaling/resources.ts";
import type { KubeObject } from "#api/meta/object.ts";
import { HELD_SEATS_ANNOTATION } from "#rules/match/keys.ts";
import { autoscalerManifest, fleetManifest, gameServer, openCommandLine } from "#tests/cli-harness/command-line.ts";

const NAMESPACE = "/api/v1/namespaces/default";

test("describe shows a fleet's conditions, autoscaler and own events, and keeps old warnings", {
  tags: "main",
}, async () => {
  const { client, run, server } = await openCommandLine();
  const fleet = await client.create(FLEETS, {
    ...fleetManifest("arena", 1),
    metadata: { name: "arena", namespace: "default" },
  });
  await client.create(FLEETAUTOSCALERS, autoscalerManifest("buffer", "arena"));
  const condition = {
    type: "RolloutBlocked",
    status: "True",
    reason: "StartsFail",
    message: "exit\ncode 3",
    lastTransitionTime: "2020-01-01T00:00:00Z",
  } as const;
  await client.updateStatus(FLEETS, { ...fleet, status: { conditions: [condition] } });
  const event = (at: number, type: string, message: string, uid = fleet.metadata.uid) =>
    server.make(`${NAMESPACE}/events`, {
      metadata: { name: `e${at}` },
      involvedObject: { kind: "Fleet", namespace: "default", name: "arena", uid },
      lastTimestamp: `2020-01-01T00:00:${10 + at}Z`,
      type,
      message,
    });
  await event(0, "Warning", "quota exceeded");
  await event(1, "Warning", "of an earlier fleet", "other");
  for (let at = 2; at < 30; at++) await event(at, "Normal", `step ${at}`);
  const { code, out } = await run("describe fleet/arena");
  expect(code).toBe(0);
  expect(out).toMatch(/buffer +Buffer/);
  expect(out).toMatch(/RolloutBlocked +True +StartsFail +\d+d +exit code 3/);
  expect(out).toMatch(/Events \(20 of 29\):\n.*\n.*quota exceeded\n.*step 11\n[\s\S]*step 29$/);
  expect((await run("describe fleets -A")).out).toBe(out);
  expect(await run("describe fleet absent arena")).toEqual({ code: 1, out, err: expect.stringContaining("not found") });
  expect(await run("describe fleets -l a=b")).toEqual({
    code: 0,
    out: "",
    err: "No fleets found in namespace default.",
  });
});

test("describe shows the same related objects for many fleets or sets as for each alone", async () => {
  const { client, run, server } = await openCommandLine();
  const names = ["a", "b", "c", "d", "e", "f"];
  const ownedBy = ({ apiVersion = "", kind = "", metadata: { name = "", uid = "" } }: KubeObject, own: string) => ({
    ...{ name: own, namespace: "default" },
    labels: { "agones.dev/fleet": name, "agones.dev/gameserverset": name },
    ownerReferences: [{ apiVersion, kind, name, uid, controller: true }],
  });
  for (const [count, name] of names.entries()) {
    const manifest = fleetManifest(name, 1);
    const fleet = await client.create(FLEETS, { ...manifest, metadata: { name, namespace: "default" } });
    await client.create(FLEETAUTOSCALERS, autoscalerManifest(`buffer-${name}`, name));
    const set = await client.create(GAMESERVERSETS, {
      ...{ ...manifest, kind: "GameServerSet" },
      metadata: ownedBy(fleet, name),
    });
    for (let at = 0; at < count; at++)
      await client.create(GAMESERVERS, { ...gameServer(name), metadata: ownedBy(set, `${name}-${at}`) });
    await server.make(`${NAMESPACE}/events`, {
      metadata: { name },
      involvedObject: { kind: set.kind ?? "", namespace: "default", name, uid: set.metadata.uid ?? "" },
      message: `about set ${name}`,
    });
  }
  const withoutAges = async (words: string) => (await run(`describe ${words}`)).out.replace(/\b\d+s\b/g, "AGE");
  for (const kind of ["fleets", "gameserversets"]) {
    const each = await Promise.all(names.map((name) => withoutAges(`${kind} ${name}`)));
    expect(each[5]).toMatch(/Game servers:\n.*\n.* 5\n[\s\S]*about set f/);
    expect(await withoutAges(kind)).toBe(each.join("\n\n"));
  }
});

test("describe does not print a Secret's values", async () => {
  const { run, server } = await openCommandLine();
  const annotations = { "kubectl.kubernetes.io/last-applied-configuration": '{"stringData":{"key":"hunter2"}}' };
  await server.make(`${NAMESPACE}/secrets`, { metadata: { name: "s", annotations }, data: { key: btoa("hunter2") } });
  for (const words of ["secret s", "secrets"]) {
    const { out } = await run(`describe ${words}`);
    expect(out).toContain("key: 7 bytes");
    expect(out).not.toMatch(new RegExp(`hunter2|${btoa("hunter2")}`));
  }
});

test("describe shows each list value and player ID as one, and keeps the lines of a text", async () => {
  const { client, run, server } = await openCommandLine();
  const values = [
    "ana",
    "ana\n- ben",
    "cy, di",
    "ana\x1b[0m",
    "ana\r",
    "\u2028\u202e",
    "",
    `${"long ".repeat(9)}\nname`,
  ];
  const created = await client.create(GAMESERVERS, gameServer("lobby"));
  const held = JSON.stringify([{ id: "1", list: "players", seconds: 30, values: values.slice(0, 4) }]);
  const status = { lists: { players: { capacity: 9n, values }, "a\nb": { capacity: 1n } }, players: { ids: values } };
  await client.update(GAMESERVERS, {
    ...created,
    metadata: { ...created.metadata, annotations: { [HELD_SEATS_ANNOTATION]: held, note: "x\nName: forged" } },
    status: { ...created.status, ...status },
  });
  const { out } = await run("describe gs lobby");
  for (const key of ["values", "ids"]) {
    const items = new RegExp(`${key}:\n((?: +- .*\n)+)`).exec(out)?.[1] ?? "";
    expect(
      items
        .trimEnd()
        .split("\n")
        .flatMap((line) => parse(line)),
    ).toEqual(values);
  }
  expect(out).toContain(String.raw`"a\nb":`);
  expect(out).toContain(String.raw`ana, "ana\n- ben", "cy, di", "ana\u001b[0m"`);
  expect(out.match(/^ *Name:/gm)).toHaveLength(1);
  await server.make(`${NAMESPACE}/configmaps`, { metadata: { name: "c" }, data: { text: "one\ntwo" } });
  expect((await run("describe configmap c")).out).toMatch(/text: \|-\n +one\n +two/);
});
