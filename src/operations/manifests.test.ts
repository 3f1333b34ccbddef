import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { manifestError, SOURCES } from "./manifest-errors/source.ts";
import { type AllManifests, readAllManifests, readManifests } from "./manifests.ts";

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "stadion-manifests-"));
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

function read(text: string | Buffer, name = "m.yaml") {
  const file = join(folder, name);
  writeFileSync(file, text);
  return readManifests(file);
}
const first = async (text: string) => (await read(text))[0] as unknown as Record<string, unknown>;
const HEAD = "apiVersion: v1\nkind: ConfigMap\n";

test("reads every document of a file, and leaves out the empty ones", async () => {
  const manifests = await read(
    `# nothing\n---\n${HEAD}metadata: {name: a}\n---\n---\n${HEAD}metadata: {name: b}\n...\n`,
  );
  expect(manifests.map(({ metadata }) => metadata.name)).toEqual(["a", "b"]);
});

test("expands a List of any kind into its items", async () => {
  const item = (name: string) => ({ apiVersion: "v1", kind: "Pod", metadata: { name } });
  for (const kind of ["List", "PodList"]) {
    const manifests = await read(JSON.stringify({ apiVersion: "v1", kind, items: [item("a"), item("b")] }));
    expect(manifests.map(({ metadata }) => metadata.name)).toEqual(["a", "b"]);
  }
});

test("an object without metadata gets empty metadata", async () => {
  expect(await first(HEAD)).toEqual({ apiVersion: "v1", kind: "ConfigMap", metadata: {} });
});

test("parses YAML as kubectl does: YAML 1.1 booleans and octals, but no dates or base-60 numbers", async () => {
  const { data } = await first(
    `${HEAD}data: {on: yes, off: off, mode: 0644, day: 2001-12-14, time: 12:30, text: "yes", big: 1_000, none: ~}`,
  );
  expect(data).toEqual({
    true: true,
    false: false,
    mode: 420,
    day: "2001-12-14",
    time: "12:30",
    text: "yes",
    big: 1000,
    none: null,
  });
});

test("follows anchors and merges", async () => {
  const { data } = await first(`${HEAD}base: &base {a: 1}\ndata: {<<: *base, b: 2}`);
  expect(data).toEqual({ a: 1, b: 2 });
});

test("integers beyond 2^53 stay exact, and smaller ones are numbers", async () => {
  const { data } = await first(
    `${HEAD}data: {huge: 9223372036854775807, least: -9223372036854775808, small: 7, half: 0.5}`,
  );
  expect(data).toEqual({ huge: 9223372036854775807n, least: -9223372036854775808n, small: 7, half: 0.5 });
});

test.each([
  ["broken YAML", "a: [1", /m\.yaml: .*at line 1/s],
  ["a tab", "a: 1\nb:\n\tc: 2\n", /m\.yaml: Tabs .* at line 3/],
  ["an undefined anchor", "a: *x\n", /m\.yaml: Unresolved alias/],
  ["a duplicate key", `${HEAD}kind: Pod\n`, /m\.yaml: Map keys must be unique/],
  ["no apiVersion", "kind: Pod\n", /m\.yaml:1: apiVersion is required/],
  ["an empty kind", 'apiVersion: v1\nkind: ""\n', /m\.yaml:2: kind is required/],
  ["a list at the top", "- a\n", /m\.yaml:1: a manifest must be an object/],
  [
    "an item that is not an object",
    "apiVersion: v1\nkind: List\nitems: [1]\n",
    /m\.yaml:3: a manifest must be an object/,
  ],
  ["metadata that is not an object", `${HEAD}metadata: x\n`, /m\.yaml:3: metadata must be an object/],
  ["a misspelled apiVersion", "kind: Pod\napiversion: v1\n", /m\.yaml:2: apiVersion is required, found "apiversion"/],
  ["annotations that are text", `${HEAD}metadata:\n  annotations: hi\n`, /:4: metadata.annotations must be an object/],
  [
    "a no-break space in a key line",
    `${HEAD}data:\u00a0x\nb: 1\n`,
    /line 3, column 6 has a no-break space \(U\+00A0\)/,
  ],
  [
    "a no-break space after a mapping's only key",
    `${HEAD}metadata:\n  name:\u00a0a\n`,
    /line 4, column 8 has a no-break space/,
  ],
  [
    "aliases beyond the limit",
    `a: &a ${"x".repeat(20_000)}\nb: [${"*a,".repeat(1000)}]`,
    /more than 16777216 characters/,
  ],
  ["a file with only a comment", "# only words\n", /m\.yaml contains no manifests/],
])("reports the file and the error for %s", async (_, text, message) => {
  await expect(read(text)).rejects.toMatchObject({ code: "Refused", message: expect.stringMatching(message) });
});

test("says why a file cannot be read", async () => {
  await expect(readManifests(join(folder, "none.yaml"))).rejects.toMatchObject({
    code: "Usage",
    message: `cannot read ${folder}/none.yaml: no such file`,
  });
  await expect(readManifests(folder)).rejects.toThrow("it is a folder");
});

test("parses a JSON file directly with exact numbers, and reports invalid JSON", async () => {
  const json = `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"a"},"n":9223372036854775807,"day":"2001-12-14"}`;
  expect(await read(json, "m.json")).toEqual([
    { apiVersion: "v1", kind: "ConfigMap", metadata: { name: "a" }, n: 9223372036854775807n, day: "2001-12-14" },
  ]);
  await expect(read(`{"apiVersion": "v1",`, "m.json")).rejects.toThrow(/m\.json: .+/);
});

const namesOf = ({ manifests }: AllManifests) => manifests.map(({ metadata }) => metadata.name);

test("skips a file without manifests, and takes nothing from a file with an error", async () => {
  const put = (name: string, text: string) => writeFileSync(join(folder, name), text);
  put("a.yaml", `${HEAD}metadata: {name: a}\n`);
  put("comment.yaml", "# words\n---\n");
  put("empty.json", "");
  put("wrong.yaml", `${HEAD}metadata: {name: w}\n---\nkind: Pod\n`);
  const all = await readAllManifests([folder]);
  expect(namesOf(all)).toEqual(["a"]);
  expect(all.fileErrors.map(({ message }) => message)).toEqual([`${folder}/wrong.yaml:5: apiVersion is required`]);
  await expect(readAllManifests(["wrong.yaml", "empty.json"].map((name) => join(folder, name)))).rejects.toMatchObject({
    code: "Refused",
    message: `${folder}/wrong.yaml:5: apiVersion is required`,
  });
  const [comment, empty] = [join(folder, "comment.yaml"), join(folder, "empty.json")];
  await expect(readAllManifests([comment, empty])).rejects.toThrow(`${comment}, ${empty} contain no manifests`);
});

test("a folder expands to the manifests directly in it, sorted by name", async () => {
  const put = (name: string) => writeFileSync(join(folder, name), `${HEAD}metadata: {name: ${name}}\n`);
  mkdirSync(join(folder, "deeper"));
  for (const name of ["b.yml", "a.yaml", "c.json", "readme.md", "deeper/d.yaml"]) put(name);
  expect(namesOf(await readAllManifests([folder]))).toEqual(["a.yaml", "b.yml", "c.json"]);
  mkdirSync(join(folder, "empty"));
  await expect(readAllManifests([join(folder, "empty")])).rejects.toThrow("contains no .yaml, .yml or .json files");
});

test.each([
  ["UTF-8", (text: string) => Buffer.from(text), ["\ufeff", ""]],
  ["UTF-16LE", (text: string) => Buffer.from(text, "utf16le"), ["\ufeff"]],
  ["UTF-16BE", (text: string) => Buffer.from(text, "utf16le").swap16(), ["\ufeff"]],
])("reads YAML and JSON in %s", async (_name, encode, marks) => {
  const manifest = { apiVersion: "v1", kind: "ConfigMap", metadata: {}, data: { motd: "Grüße 🎮" } };
  for (const mark of marks) {
    expect(await read(encode(`${mark}${HEAD}data:\r\n  motd: Grüße 🎮\r\n`))).toEqual([manifest]);
    expect(await read(encode(mark + JSON.stringify(manifest)), "m.json")).toEqual([manifest]);
  }
});

test("rejects a whole folder that has a kustomization", async () => {
  writeFileSync(join(folder, "settings.yaml"), HEAD);
  writeFileSync(join(folder, "kustomization.yaml"), "nameSuffix: -eu\nresources: [settings.yaml]\n");
  await expect(readAllManifests([folder])).rejects.toThrow(`kubectl apply -k ${folder}`);
});

test("reads CR line endings", async () => {
  expect(await first(`# settings\n${HEAD}`.replaceAll("\n", "\r"))).toMatchObject({ kind: "ConfigMap" });
});

test("names a pasted Markdown fence", async () => {
  await expect(read(`\`\`\`yaml\n${HEAD}\`\`\`\n`)).rejects.toThrow("line 1 is a Markdown code fence");
  await expect(read(`${HEAD}\`\`\`\n`)).rejects.toThrow("line 3 is a Markdown code fence");
});

test("an error about a number shows how the file spells it", async () => {
  const [manifest] = await read(`${HEAD}data: { version: 1.10 }\n`);
  const error = await manifestError(SOURCES.get(manifest!), [{ path: ["data", "version"], message: "found 1.1" }]);
  expect(error.message).toContain("1.10");
});
