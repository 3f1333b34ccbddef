import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { expect, test } from "vitest";

test("a program keeps running after its output pipes are closed, whatever writes to them", async () => {
  const script = `
    const { runProgram } = await import(${JSON.stringify(new URL("./program.ts", import.meta.url).href)});
    const { createLogger } = await import(${JSON.stringify(new URL("../../runtime/logger.ts", import.meta.url).href)});
    runProgram({ name: "a", about: "b", options: {} }, async () => {
      process.emitWarning("first");
      await new Promise((resolve) => process.stdin.once("end", resolve).resume());
      for (let times = 0; times < 2; times++) {
        console.log("a");
        console.error("b");
        createLogger({ source: "c" }).info({}, "d");
        process.emitWarning("e");
        await new Promise((resolve) => setTimeout(resolve));
      }
    });`;
  const program = spawn(process.execPath, ["--input-type=module", "-e", script], { cwd: import.meta.dirname });
  await once(program.stderr, "data");
  program.stdout.destroy();
  program.stderr.destroy();
  program.stdin.end();
  expect(await once(program, "exit")).toEqual([0, null]);
});

test("a program logs the warnings and uncaught errors of Node.js as JSON", () => {
  const script = `
    const { runProgram } = await import("./program.ts");
    runProgram({ name: "a", about: "b", options: {} }, () => {
      process.emitWarning("leak");
      setTimeout(() => Promise.reject(new Error("bug")));
      return new Promise(() => {});
    });`;
  const { status, stderr } = spawnSync(process.execPath, ["--input-type=module", "-e", script], {
    cwd: import.meta.dirname,
  });
  expect(status).toBe(1);
  expect(
    String(stderr)
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line)),
  ).toMatchObject([
    { severity: "warn", error: { message: "leak" } },
    { severity: "fatal", message: expect.stringMatching(/bug\n +at /) },
  ]);
});

test("a program on an unpatched Node.js logs one warning, for the first listener that other machines can reach", () => {
  const script = `
    Object.defineProperty(process.versions, "node", { value: "26.10.0" });
    const { createServer } = await import("node:net");
    const { listen } = await import("#net/http/listen.ts");
    const { runProgram } = await import("./program.ts");
    runProgram({ name: "a", about: "b", options: {} }, async () => {
      for (const [port, address] of ["127.0.0.1", "0.0.0.0", "::"].entries()) {
        const server = Object.assign(createServer(), { address: () => ({ address, port }) });
        await listen(server, { host: "127.0.0.1", port: 0 });
      }
    });`;
  const output = execFileSync(process.execPath, ["--input-type=module", "-e", script], { cwd: import.meta.dirname });
  expect(JSON.parse(String(output))).toMatchObject({
    severity: "warn",
    source: "a",
    message: expect.stringMatching(/port 1\b.*26\.10\.0/),
  });
});
