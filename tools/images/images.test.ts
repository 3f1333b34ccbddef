/** @module-tag extra */
import { hash } from "node:crypto";
import {
  existsSync,
  mkdtempDisposableSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { extract } from "tar";
import { expect, onTestFinished, test, vi } from "vitest";
import { Program } from "#tests/process-harness/program.ts";
import { PINNED } from "../pinned-node.ts";
import { createLayer, writeArchive } from "./archive.ts";
import { DEFAULT_TAG, IMAGES, imageNode, runtimeFiles, sharedLibraries } from "./images.ts";
import { compileRunner, goVersion } from "./runner.ts";

const FILES = [
  ["/bin/game", Buffer.from("\x7fELF")],
  ["/etc/game/config", Buffer.alloc(512, "x")],
] as const;

test("a layer does not depend on the order of its files", { tags: "main" }, () => {
  expect(createLayer(new Map(FILES.toReversed())).digest).toBe(createLayer(new Map(FILES)).digest);
});

test("an image archive contains its files, and its config lists the layer's digest", { tags: "main" }, async () => {
  const cwd = mkdtempSync(join(tmpdir(), "stadion-archive-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const read = (name: string) => readFileSync(join(cwd, name));
  const file = join(cwd, "images.tar");
  await writeArchive(file, [
    { name: "localhost/game:1", layers: [createLayer(new Map(FILES))], entrypoint: ["/bin/game"] },
  ]);

  await extract({ file, cwd });
  const [{ Config, Layers }] = JSON.parse(read("manifest.json").toString());
  expect(JSON.parse(read(Config).toString()).rootfs.diff_ids).toEqual([`sha256:${hash("sha256", read(Layers[0]))}`]);
  await extract({ file: join(cwd, Layers[0]), cwd });
  expect(FILES.map(([path]) => [path, read(path)])).toEqual(FILES);
  expect(FILES.map(([path]) => Boolean(statSync(join(cwd, path)).mode & 0o100))).toEqual([true, false]);
});

test.runIf(existsSync("/usr/share/doc/libc6/copyright"))(
  "on Debian, the images include the licenses of the copied libraries",
  { tags: "slow" },
  () => {
    const files = runtimeFiles();
    expect(String(files.get("/usr/share/doc/libstdc++6/copyright"))).toContain("GCC RUNTIME LIBRARY EXCEPTION");
    expect(files.has("/usr/share/doc/libc6/copyright")).toBe(true);
    expect(String(files.get("/usr/share/common-licenses/LGPL-2.1"))).toContain("GNU LESSER GENERAL PUBLIC LICENSE");
  },
);

test.runIf(process.platform === "linux")(
  "the images get no library that only this machine's settings find",
  { tags: "main" },
  () => {
    const usual = sharedLibraries(process.execPath);
    using other = mkdtempDisposableSync(join(tmpdir(), "stadion-libraries-"));
    for (const path of usual) symlinkSync(path, join(other.path, basename(path)));
    vi.stubEnv("LD_LIBRARY_PATH", other.path);
    onTestFinished(() => void vi.unstubAllEnvs());
    expect(sharedLibraries(process.execPath)).toEqual(usual);
    expect(usual.filter((path) => !/^(\/usr)?\/lib/.test(path))).toEqual([]);
  },
);

test.runIf(PINNED)("the images get the pinned Node.js, whichever one runs the build", () => {
  const execPath = vi.spyOn(process, "execPath", "get").mockReturnValue("/home/user/own/bin/node");
  onTestFinished(() => execPath.mockRestore());
  expect(imageNode().version).toBe(PINNED?.version);
  expect(runtimeFiles().get("/usr/local/bin/node")?.length).toBe(statSync(imageNode().file).size);
});

test("the Dockerfile declares the same image names, entrypoints and environment as the archive", {
  tags: "main",
}, () => {
  const read = (name: string) => readFileSync(join(import.meta.dirname, "../..", name), "utf8");
  const targets = [...read("Dockerfile").matchAll(/^FROM (?:base|static) AS (\S+)\n(?:ENV (.*)\n)?ENTRYPOINT (.*)/gm)];
  expect(
    Object.fromEntries(
      targets.map(([, name, env, entrypoint = ""]) => [
        name,
        { entrypoint: JSON.parse(entrypoint), env: env?.split(" ") },
      ]),
    ),
  ).toEqual(IMAGES);
  for (const word of [...Object.keys(IMAGES), DEFAULT_TAG]) expect(read("docker-bake.hcl")).toContain(`"${word}"`);
});

test.runIf(goVersion())(
  "the runner is a static program for amd64 and arm64",
  { tags: "slow", timeout: 300_000 },
  () => {
    using folder = mkdtempDisposableSync(join(tmpdir(), "stadion-runner-"));
    for (const [arch, machine] of Object.entries({ amd64: 62, arm64: 183 })) {
      compileRunner(join(folder.path, arch), arch);
      const elf = readFileSync(join(folder.path, arch));
      expect(elf.readUInt16LE(18)).toBe(machine);
      const segments = Array.from({ length: elf.readUInt16LE(56) }, (_, at) => elf.readUInt32LE(64 + 56 * at));
      const INTERPRETER = 3;
      expect(segments).not.toContain(INTERPRETER);
    }
  },
);

test.runIf(process.platform === "linux")(
  "without Go, the archive has the other images, and a warning names the runner",
  { tags: ["slow", "full"], timeout: 300_000 },
  async () => {
    using folder = mkdtempDisposableSync(join(tmpdir(), "stadion-no-go-"));
    writeFileSync(join(folder.path, "go"), "#!/bin/sh\nexit 127\n", { mode: 0o755 });
    const args = [join(import.meta.dirname, "../build-images.ts"), `--output=${join(folder.path, "images.tar")}`];
    const env = { PATH: `${folder.path}:${process.env.PATH}` };
    const { code, out, err } = await new Program(process.execPath, args, { env }).ended;
    expect({ code, err }).toEqual({ code: 0, err: expect.stringMatching(/stadion-runner is missing.* needs Go/) });
    expect(out.match(/(?<=stadion-).*(?=:)/g)).toEqual(Object.keys(IMAGES).filter((key) => key !== "runner"));
  },
);
