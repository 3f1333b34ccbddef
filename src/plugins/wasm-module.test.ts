import { describe, expect, test } from "vitest";
import { PluginError } from "./extism-host.ts";
import { assemble, op } from "./testing/assemble-fixture.ts";
import { plugin } from "./testing/plugin-fixture.ts";
import { loadModule } from "./wasm-module.ts";

const load = async (bytes = plugin, config = {}) => {
  const logged: string[] = [];
  const module = await loadModule(bytes, config, (level, text) => logged.push(`${level} ${text}`));
  const call = (name: string, input = ""): string =>
    new TextDecoder().decode(module.call(name, new TextEncoder().encode(input)));
  return { call, logged };
};

describe("a plug-in", () => {
  test("receives input and returns output of any length", async () => {
    const { call } = await load();
    for (const input of ["", "a", '{"request":{}}', "ä".repeat(100_000)]) expect(call("echo", input)).toBe(input);
  });

  test("has succeeded if it exits with 0, and has failed with any other code", async () => {
    const imports = [{ module: "wasi_snapshot_preview1", name: "proc_exit", params: ["i32"] as const }];
    const functions = [0, 3].map((code) => ({ name: `exit${code}`, code: [op.i32(code), op.call(0), op.unreachable] }));
    const { call } = await load(assemble({ imports, data: "", functions }));
    expect(call("exit0")).toBe("");
    expect(() => call("exit3")).toThrow("exited with the code 3");
  });

  test("has hs_init called after _initialize", async () => {
    const set = (address: number) => [op.i32(address), op.i32(1), op.store8];
    const trapUnless = (address: number) => [op.i32(address), op.load8, op.isZero32, op.when(op.unreachable)];
    const { call } = await load(
      assemble({
        imports: [],
        data: "",
        functions: [
          { name: "_initialize", code: set(1) },
          { name: "hs_init", params: ["i32", "i32"], code: [trapUnless(1), set(2)] },
          { name: "scale", code: trapUnless(2) },
        ],
      }),
    );
    expect(call("scale")).toBe("");
  });

  test("reads its config, and treats a missing or empty value as unset", async () => {
    expect((await load(plugin, { answer: "forty-two" })).call("scale")).toBe("forty-two");
    expect((await load(plugin, { other: "forty-two" })).call("scale")).toContain('"replicas":5');
    expect((await load(plugin, { answer: "" })).call("scale")).toContain('"replicas":5');
  });

  test("keeps its variables between calls", async () => {
    const { call } = await load();
    expect([call("remember"), call("remember"), call("remember")].map((each) => /\d/.exec(each)?.[0])).toEqual([
      "5",
      "7",
      "7",
    ]);
  });

  test("may log", async () => {
    const { call, logged } = await load();
    call("warn");
    expect(logged).toEqual(["warn the oracle is silent"]);
  });

  test("fails with the error that it sets, and can be called again", async () => {
    const { call } = await load();
    expect(() => call("fail")).toThrow(PluginError);
    expect(() => call("fail")).toThrow("the oracle is silent");
    expect(call("scale")).toContain('"replicas":5');
  });

  test("throws when it traps", async () => {
    const { call } = await load();
    expect(() => call("trap")).toThrow("unreachable");
  });

  test("may not make HTTP requests", async () => {
    const { call } = await load();
    expect(() => call("ask")).toThrow("HTTP requests are not allowed");
  });

  test.each(["missing", "memory", "toString", "__proto__"])(
    "throws an unknown function error when %s is called",
    async (name) => {
      const { call } = await load();
      expect(() => call(name)).toThrow(`unknown function: ${name}`);
    },
  );

  test("fails to load if it is not WebAssembly or has an unknown import", async () => {
    await expect(load(new Uint8Array([1, 2, 3]))).rejects.toThrow("WebAssembly");
    const wants = assemble({ imports: [{ module: "extism:host/user", name: "pay" }], functions: [], data: "" });
    await expect(load(wants)).rejects.toThrow("extism:host/user");
  });
});
