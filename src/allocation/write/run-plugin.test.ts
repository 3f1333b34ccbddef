import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { PLUGIN_TIMEOUT_MS } from "#api/allocation/limits.ts";
import type { WasmAction } from "#api/allocation/wasm.ts";
import { listen } from "#net/http/listen.ts";
import { wasmHash } from "#plugins/download-module.ts";
import { MAX_DOWNLOADS, TooManyDownloads } from "#plugins/module-cache.ts";
import { assemble, op } from "#plugins/testing/assemble-fixture.ts";
import { plugin } from "#plugins/testing/plugin-fixture.ts";
import { Deadline, TIMED_OUT } from "#runtime/deadline.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import type { Ticket } from "../select/ticket.ts";
import { pluginOf, runPlugin, wasmHost } from "./run-plugin.ts";

const grow = (pages: number) => [op.i32(pages), op.growMemory];
const SECRET = "a private document";
const FILES: Readonly<Record<string, Uint8Array | string>> = {
  "/plugin": plugin,
  "/secret": SECRET,
  "/codes": assemble({
    imports: [{ module: "wasi_snapshot_preview1", name: "proc_raise", params: ["i32"], results: ["i32"] }],
    data: "",
    functions: [
      // `memory.grow` returns the earlier size, or -1.
      { name: "fits", results: ["i32"], code: grow(2047) },
      { name: "exceeds", results: ["i32"], code: grow(2048) },
      { name: "raise", results: ["i32"], code: [op.i32(0), op.call(0)] },
    ],
  }),
};

async function open() {
  const fetched: string[] = [];
  const server = createServer(({ url = "" }, response) => {
    const [path = ""] = url.split("?");
    fetched.push(url);
    if (path !== "/silent") response.writeHead(FILES[path] ? 200 : 403).end(FILES[path] ?? SECRET);
  });
  await listen(server, { host: "127.0.0.1", port: 0 });
  const clock = new FakeClock();
  onTestFinished(async () => {
    server.close();
    // Ends the downloads and the idle threads.
    await clock.advance(120_000);
  });
  const host = wasmHost({ wasmCacheSize: 2, clock });
  const call = (path: string, action: WasmAction = {}, signal = new AbortController().signal): Promise<string> => {
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}${path}`;
    return host(pluginOf({ function: "echo", from: { url: { url } }, ...action }), "input", signal);
  };
  return { call, fetched, clock };
}

test("downloads a module once, keeps the most recent ones, and gives each call a new instance", async () => {
  const { call, fetched } = await open();
  const remember = () => call("/plugin", { function: "remember" });
  expect(new Set([...(await Promise.all([remember(), remember()])), await remember()]).size).toBe(1);
  expect(await call("/plugin", { function: "scale", config: { answer: "42" } })).toBe("42");
  for (const path of ["/plugin?a", "/missing", "/plugin", "/plugin?b", "/plugin", "/plugin?a"])
    await call(path).catch(() => {});
  expect(fetched).toEqual(["/plugin", "/plugin?a", "/missing", "/plugin?b", "/plugin?a"]);
});

test("checks the hash of a cached URL, and says nothing about a download in an error", async () => {
  const { call } = await open();
  const wrong = "0".repeat(64);
  const errorOf = (path: string, hash?: string) => call(path, { hash }).catch(({ message }) => message);
  expect(await errorOf("/plugin", wasmHash(plugin).toUpperCase())).toBe("input");
  expect(await errorOf("/plugin", wrong)).toBe(`hash mismatch: expected ${wrong}`);
  expect(await errorOf("/secret")).toBe("the download is not a valid WebAssembly 2.0 module");
  expect(await errorOf("/missing")).toMatch(/^bad status code 403 from the server: \S+$/);
});

test("fails for a return code, limits memory to 128 MiB, and implements no signals", async () => {
  const { call } = await open();
  for (const [name, code] of Object.entries({ fits: 1, exceeds: -1, raise: 52 }))
    await expect(call("/codes", { function: name })).rejects.toThrow(`the function returned the code ${code}`);
});

test("a function that hangs is stopped, and leaves threads to other plugins", { tags: ["slow"] }, async () => {
  const { call, clock } = await open();
  await call("/plugin");
  const caller = new AbortController();
  const spins = Array.from({ length: 10 }, () =>
    call("/plugin", { function: "spin" }, caller.signal).catch(({ message }) => message),
  );
  expect(await call("/plugin")).toBe("input");
  caller.abort(new Error("left"));
  await clock.advance(PLUGIN_TIMEOUT_MS);
  expect(await Promise.all(spins)).toEqual([
    ...Array(2).fill("the module timed out after 5 s"),
    ...Array(8).fill("left"),
  ]);
  expect(await call("/plugin")).toBe("input");
});

test("downloads that hang are limited, and do not delay a cached module", async () => {
  const { call, clock } = await open();
  await call("/plugin");
  const silent = Array.from({ length: MAX_DOWNLOADS }, (_, at) => call(`/silent?${at}`).catch(String));
  await expect(call("/plugin?new")).rejects.toThrow(TooManyDownloads);
  expect(await call("/plugin")).toBe("input");
  await clock.advance(15_000);
  for (const error of await Promise.all(silent)) expect(error).toContain("no response within 15 s");
  expect(await call("/plugin?new")).toBe("input");
});

test.each([
  ["too many downloads", new TooManyDownloads(), { code: "Unavailable", info: { reason: "OVERLOADED" } }],
  ["the request's deadline", TIMED_OUT, { code: "DeadlineExceeded" }],
  ["the plugin's own error", new Error("unreachable"), { code: "Unknown", info: { reason: "PLUGIN_FAILED" } }],
])("after %s, the caller can tell whether to try again", async (_, error, failure) => {
  const ticket = { call: { signal: new AbortController().signal }, startBy: Deadline.after(new FakeClock()) } as Ticket;
  const options = { callPlugin: () => Promise.reject(error) };
  const result = runPlugin(ticket, pluginOf({}), { metadata: {}, spec: {} } as never, options as never);
  await expect(result).rejects.toMatchObject({ failure });
});
