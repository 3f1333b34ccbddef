/** @module-tag extra */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { type JsonObject, parseJson } from "#api/meta/json.ts";
import { fleetManifest, gameServer, openCommandLine } from "#tests/cli-harness/command-line.ts";

const FLEETS = "/apis/agones.dev/v1/namespaces/default/fleets";

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "stadion-change-"));
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

/** A file that holds objects. */
function file(name: string, ...objects: readonly object[]): string {
  const path = join(folder, name);
  writeFileSync(path, objects.map((object) => JSON.stringify(object)).join("\n---\n"));
  return path;
}
const configMap = (name: string, data: JsonObject = {}) => ({
  apiVersion: "v1",
  kind: "ConfigMap",
  metadata: { name },
  data,
});

test("apply reports each object as created, configured or unchanged", { tags: "main" }, async () => {
  const { run } = await openCommandLine();
  await run("images add game -- /bin/sh");
  const fleet = file("fleet.json", fleetManifest("arena", 1));
  expect(await run(`apply -f ${fleet}`)).toEqual({ code: 0, out: "fleets/arena created", err: "" });
  expect((await run(`apply -f ${fleet}`)).out).toBe("fleets/arena unchanged");
  file("fleet.json", fleetManifest("arena", 2));
  expect((await run(`apply -f ${fleet}`)).out).toBe("fleets/arena configured");
  expect((await run("get fleet arena -o json")).out).toContain('"replicas": 2');
});

test("apply prints the API's warnings and still applies the object", { tags: "main" }, async () => {
  const { run } = await openCommandLine();
  const { spec, ...rest } = gameServer("odd");
  const odd = { ...rest, spec: { ...spec, ports: [{ name: "game", portPolicy: "Static", containerPort: 7654 }] } };
  expect(await run(`apply -f ${file("odd.json", odd)}`)).toEqual({
    code: 0,
    out: "gameservers/odd created",
    err: "Warning: spec.ports[0].hostPort: a Static port is unreachable without a hostPort",
  });
});

test("apply accepts several files, and prints names, JSON or YAML with -o", { tags: "main" }, async () => {
  const { run } = await openCommandLine();
  const [a, b] = [file("a.json", configMap("a"), configMap("b")), file("b.json", configMap("c"))];
  expect((await run(`apply -f ${a} -f ${b} -o name`)).out).toBe("configmaps/a\nconfigmaps/b\nconfigmaps/c");
  expect(parseJson((await run(`apply -f ${b} -o json`)).out)).toMatchObject({ metadata: { name: "c" } });
  expect((await run(`apply -f ${b} -o yaml`)).out).toContain("name: c\n");
});

test("an unparsable file is reported with its line, and the other files are still applied or deleted", async () => {
  const { run } = await openCommandLine();
  file("a.json", configMap("a"));
  file("c.json", configMap("c"), configMap("d"));
  const bad = join(folder, "b.yaml");
  writeFileSync(bad, "apiVersion: v1\nkind: ConfigMap\nmetadata:\n\tname: b\n");
  writeFileSync(join(folder, "comment.yaml"), "# nothing yet\n");
  const err = expect.stringContaining(`error: ${bad}: Tabs are not allowed as indentation at line 4`);
  const made = "configmaps/a created\nconfigmaps/c created\nconfigmaps/d created";
  expect(await run(`apply -f ${folder}`)).toEqual({ code: 1, out: made, err });
  expect(await run(`delete -f ${folder}`)).toEqual({ code: 1, out: made.replaceAll("created", "deleted"), err });
  expect(await run(`apply -f ${bad}`)).toEqual({ code: 1, out: "", err });
  rmSync(bad);
  expect(await run(`apply -f ${folder}`)).toEqual({ code: 0, out: made, err: "" });
});

test("apply reports a rejected manifest together with another file's error", async () => {
  const { run } = await openCommandLine();
  const [unknown, bad] = [
    file("a.json", { apiVersion: "v1", kind: "Nope", metadata: { name: "x" } }),
    file("b.json", { kind: "ConfigMap" }),
  ];
  expect(await run(`apply -f ${unknown} -f ${bad}`)).toEqual({
    code: 1,
    out: "",
    err: `error: ${bad}:1: apiVersion is required\nerror: ${unknown}:1: Nope "x": unknown kind Nope in version v1: did you mean Node?`,
  });
});

test("apply exits with 2 and applies nothing when one of its files is missing", async () => {
  const { run } = await openCommandLine();
  expect(await run(`apply -f ${file("a.json", configMap("a"))} -f ${folder}/none.json`)).toEqual({
    code: 2,
    out: "",
    err: `error: cannot read ${folder}/none.json: no such file`,
  });
  expect((await run("get configmaps -o name")).out).toBe("");
});

test("apply prints the field, rule and value of an API rejection", async () => {
  const { run } = await openCommandLine();
  const unknown = file("u.json", { ...fleetManifest("arena", 1), spec: { replica: 1 } });
  expect(await run(`apply -f ${unknown}`)).toMatchObject({ code: 1, err: expect.stringContaining('"spec.replica"') });
  const wrong = file("w.json", { ...fleetManifest("arena", 1), spec: { ...fleetManifest("a", 1).spec, replicas: -1 } });
  expect(await run(`apply -f ${wrong}`)).toMatchObject({ code: 1, err: expect.stringContaining("spec.replicas") });
  const kind = file("k.json", { apiVersion: "v1", kind: "Nope", metadata: {} });
  expect((await run(`apply -f ${kind}`)).err).toBe(
    `error: ${kind}:1: Nope: unknown kind Nope in version v1: did you mean Node?`,
  );
});

test("apply continues after a rejection, reports each one, and fails", async () => {
  const { run } = await openCommandLine();
  const wrong = { ...fleetManifest("arena", 1), spec: { ...fleetManifest("a", 1).spec, replicas: -1 } };
  const unknown = { apiVersion: "v1", kind: "Nope", metadata: { name: "x" } };
  const lost = { ...configMap("c"), metadata: { name: "c", namespace: "nowhere" } };
  const all = file("all.json", configMap("a"), wrong, unknown, lost, configMap("b"));
  const { code, out, err } = await run(`apply -f ${all}`);
  expect({ code, out }).toEqual({ code: 1, out: "configmaps/a created\nconfigmaps/b created" });
  expect(err.split("\nerror: ")).toEqual([
    expect.stringContaining(`error: ${all}:3: Fleet "arena": spec.replicas: Invalid value: -1`),
    `${all}:5: Nope "x": unknown kind Nope in version v1: did you mean Node?`,
    `${all}:7: ConfigMap "c": namespaces "nowhere" not found`,
  ]);
});

test("apply without a file is a usage error", { tags: "main" }, async () => {
  const { run } = await openCommandLine();
  const { code, err } = await run("apply");
  expect(code).toBe(2);
  expect(err).toContain("required option '-f, --filename <file>' not specified");
});

test("delete accepts one name, several names or KIND/NAME", async () => {
  const { client, run, server } = await openCommandLine();
  for (const name of ["a", "b", "c"]) await server.make("/api/v1/namespaces/default/configmaps", configMap(name));
  expect(await run("delete configmap a b")).toEqual({
    code: 0,
    out: "configmaps/a deleted\nconfigmaps/b deleted",
    err: "",
  });
  await client.create(GAMESERVERS, gameServer("s"));
  expect(await run("delete cm/c gs/s")).toEqual({
    code: 0,
    out: "configmaps/c deleted\ngameservers/s is being deleted",
    err: "",
  });
});

test("delete reports missing objects unless --ignore-not-found is set, and deletes the rest", async () => {
  const { run, server } = await openCommandLine();
  await server.make("/api/v1/namespaces/default/configmaps", configMap("a"));
  expect(await run("delete cm nope a")).toEqual({
    code: 1,
    out: "configmaps/a deleted",
    err: 'error: configmaps "nope" not found',
  });
  expect(await run("delete cm nope gone")).toMatchObject({
    code: 1,
    err: 'error: configmaps "nope" not found\nerror: configmaps "gone" not found',
  });
  expect(await run("delete namespace default kube-public")).toMatchObject({ code: 1, out: "" });
  expect(await run("delete cm nope --ignore-not-found")).toEqual({ code: 0, out: "", err: "" });
});

test("delete -f deletes the objects in the manifests, each in its own namespace", async () => {
  const { run, server } = await openCommandLine();
  await server.make(FLEETS, fleetManifest("arena", 0));
  await server.make("/api/v1/namespaces", { metadata: { name: "other" } });
  await server.make("/api/v1/namespaces/other/configmaps", configMap("x"));
  const manifest = configMap("x");
  const all = file("all.json", fleetManifest("arena", 0), { ...manifest, metadata: { name: "x", namespace: "other" } });
  expect((await run(`delete -f ${all}`)).out).toBe("fleets/arena deleted\nconfigmaps/x deleted");
});

test("delete -f reports an unknown kind and deletes the other objects", async () => {
  const { run, server } = await openCommandLine();
  const unknown = { apiVersion: "example.dev/v1", kind: "Widget", metadata: { name: "x" } };
  const all = file("all.json", configMap("a"), unknown, configMap("b"));
  const make = async () => {
    for (const name of ["a", "b"]) await server.make("/api/v1/namespaces/default/configmaps", configMap(name));
  };
  await make();
  const out = "configmaps/a deleted\nconfigmaps/b deleted";
  const err = "error: Widget/x: unknown kind Widget in version example.dev/v1";
  expect(await run(`delete -f ${all}`)).toEqual({ code: 1, out, err });
  await make();
  expect(await run(`delete -f ${all} --ignore-not-found`)).toEqual({ code: 0, out, err: "" });
});

test("delete selects by label, or all objects of a kind in one namespace", async () => {
  const { run, server } = await openCommandLine();
  await server.make("/api/v1/namespaces", { metadata: { name: "other" } });
  const labelled = (name: string, mode: string) => ({ ...configMap(name), metadata: { name, labels: { mode } } });
  for (const [name, mode] of Object.entries({ a: "test", b: "test", c: "live" }))
    await server.make("/api/v1/namespaces/default/configmaps", labelled(name, mode));
  await server.make("/api/v1/namespaces/other/configmaps", labelled("far", "test"));
  expect((await run("delete cm -l mode=test")).out).toBe("configmaps/a deleted\nconfigmaps/b deleted");
  expect((await run("delete configmaps --all")).out).toBe("configmaps/c deleted");
  expect(await run("delete configmaps --all")).toEqual({ code: 0, out: "", err: "No configmaps found to delete." });
  expect((await run("get cm -A -o name")).out).toBe("configmaps/far");
  for (const wrong of [
    "delete cm far --all -n other",
    "delete --all",
    `delete -l mode=test -f ${file("x.json", configMap("far"))}`,
  ])
    expect((await run(wrong)).code).toBe(2);
  expect((await run("get cm -A -o name")).out).toBe("configmaps/far");
});

test("delete without a name deletes nothing", async () => {
  const { client, run } = await openCommandLine();
  await client.create(GAMESERVERS, gameServer("a"));
  const nameless = file("gs.json", { ...gameServer(""), metadata: { generateName: "g-" } });
  expect(await run(`delete -f ${nameless}`)).toEqual({
    code: 2,
    out: "",
    err: "error: cannot delete a GameServer without metadata.name",
  });
  for (const words of [["delete", "gs", ""], ["delete", "gs/"], ["delete", "gs"], ["delete"]])
    expect((await run(words)).code).toBe(2);
  expect((await run("get gs -o name")).out).toBe("gameservers/a");
});

test("scale sets a fleet's replicas, and reports invalid requests", async () => {
  const { run, server } = await openCommandLine();
  await server.make("/apis/agones.dev/v1/namespaces/default/fleets", fleetManifest("arena", 1));
  expect(await run("scale fleet arena --replicas 4")).toEqual({ code: 0, out: "fleets/arena scaled to 4", err: "" });
  expect(await run("scale flt/arena --replicas 0")).toMatchObject({ code: 0, out: "fleets/arena scaled to 0" });
  expect((await run("get fleet arena -o json")).out).toContain('"replicas": 0');
  expect(await run("scale fleet nope --replicas 1")).toMatchObject({
    code: 1,
    err: 'error: fleets.agones.dev "nope" not found',
  });
  expect((await run("scale pods p --replicas 1")).err).toBe(
    "error: a Pod cannot be scaled; scale a fleet or a gameserverset",
  );
  expect((await run("scale gs x --replicas 1")).err).toContain("a GameServer cannot be scaled");
  expect((await run("scale arena --replicas 1")).err).toBe(
    'error: expected a kind and a name, such as "fleet arena"; found only "arena"',
  );
  await server.make("/apis/agones.dev/v1/namespaces/default/fleets", fleetManifest("b", 1));
  expect(await run("scale fleet arena nope b --replicas 2")).toEqual({
    code: 1,
    out: "fleets/arena scaled to 2\nfleets/b scaled to 2",
    err: 'error: fleets.agones.dev "nope" not found',
  });
  expect((await run("scale fleet arena --replicas -1")).code).toBe(2);
  expect((await run("scale fleet arena")).code).toBe(2);
});
