/** @module-tag extra */
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { parse } from "yaml";
import { filesWithOtherVersion, readVersion, setVersion } from "./version.ts";

const ROOT = join(import.meta.dirname, "..", "..");
const VERSION = readVersion(ROOT);

function checkout() {
  const root = mkdtempSync(join(tmpdir(), "stadion-version-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const paths = ["package.json", "package-lock.json", "docker-bake.hcl", "deploy", "sdks", "clients", "examples"];
  const filter = (path: string) => !/^(node_modules|target|\.venv)$/.test(basename(path));
  for (const path of paths) cpSync(join(ROOT, path), join(root, path), { recursive: true, filter });
  const read = (file: string) => readFileSync(join(root, file), "utf8");
  const edit = (file: string, from: string, to: string) =>
    writeFileSync(join(root, file), read(file).replace(from, to));
  return { root, read, edit };
}

test("every package and the chart have the version in package.json", { tags: "main" }, () => {
  expect(filesWithOtherVersion(ROOT)).toEqual([]);
});

test("setting the version changes the project's packages and none of their dependencies", () => {
  const { root, read } = checkout();
  const lock = JSON.parse(read("package-lock.json"));
  const crate = [read("sdks/rust/Cargo.toml"), read("sdks/rust/Cargo.lock")];
  setVersion(root, "12.3.45");

  lock.version = lock.packages[""].version = "12.3.45";
  expect(JSON.parse(read("package-lock.json"))).toEqual(lock);
  // A game that depends on the checkout has recorded the crate's version.
  expect([read("sdks/rust/Cargo.toml"), read("sdks/rust/Cargo.lock")]).toEqual(crate);
  expect(parse(read("deploy/helm/stadion/Chart.yaml"))).toMatchObject({ version: "12.3.45", appVersion: "12.3.45" });
  expect(read("deploy/manifests/stadion.yaml")).not.toContain(VERSION);
  expect(JSON.parse(read("sdks/unity/package.json")).dependencies).toEqual({ "dev.stadion.sdk.core": "12.3.45" });
  expect(JSON.parse(read("sdks/unreal/Agones/Agones.uplugin"))).toMatchObject({
    FileVersion: 3,
    Version: 12_003_045,
    VersionName: "12.3.45",
  });
  expect(filesWithOtherVersion(root)).toEqual([]);
});

test("a version can gain and lose a digit", { tags: "main" }, () => {
  const { root, read } = checkout();
  const files = setVersion(root, "0.9.0");
  const before = files.map(read);
  const unrealVersion = () => JSON.parse(read("sdks/unreal/Agones/Agones.uplugin")).Version;
  const older = unrealVersion();

  expect(setVersion(root, "0.10.0")).toEqual(files);
  expect(unrealVersion()).toBeGreaterThan(older);
  expect(parse(read("deploy/helm/stadion/Chart.yaml"))).toMatchObject({ version: "0.10.0", appVersion: "0.10.0" });
  setVersion(root, "0.9.0");
  expect(files.map(read)).toEqual(before);
});

test.each(["9.9.9", `${VERSION}rc1`, `${VERSION}-dev.1`, `${VERSION}.1`])(
  "a copy of %s is reported and fixed",
  (other) => {
    const { root, read, edit } = checkout();
    const file = "sdks/python/pyproject.toml";
    const original = read(file);
    edit(file, VERSION, other);
    expect(filesWithOtherVersion(root)).toEqual([file]);
    expect(setVersion(root, VERSION)).toEqual([file]);
    expect(read(file)).toBe(original);
  },
);

test("a missing copy or an invalid version is an error, and changes nothing", () => {
  const { root, edit } = checkout();
  for (const version of ["", "v1.0.0", "1.0", "1.0.0-rc.1", "01.0.0", "1.1000.0", "1.0.0\n"])
    expect(() => setVersion(root, version)).toThrow("must be MAJOR.MINOR.PATCH");
  edit("sdks/python/pyproject.toml", "\nversion =", "\nrelease =");
  expect(() => setVersion(root, "9.9.9")).toThrow("sdks/python/pyproject.toml");
  expect(readVersion(root)).toBe(VERSION);
});
