/** @module-tag extra */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { featureGates } from "#api/agones/feature-gates.ts";
import type { WasmPolicy } from "#api/autoscaling/policy.ts";
import { reviewOf } from "#api/autoscaling/review.ts";
import { wasmHash } from "#plugins/download-module.ts";
import { plugin, wasiPlugin } from "#plugins/testing/plugin-fixture.ts";
import { silentLogger } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { buildFleet } from "../testing/fixtures.ts";
import { openWasmPlugin } from "./wasm-plugin.ts";

const review = reviewOf(buildFleet(3), "review-1", featureGates());
const never = new AbortController().signal;

/** A module behind a server that counts its requests. */
async function open(policy: Omit<WasmPolicy, "from"> = {}, bytes: Uint8Array = plugin) {
  const requests: string[] = [];
  const server = createServer(({ method, url }, response) => {
    requests.push(`${method} ${url}`);
    if (url === "/scaler.wasm") response.end(bytes);
    else response.writeHead(404).end();
  });
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  const clock = new FakeClock();
  const log = { ...silentLogger, warn: vi.fn() };
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/scaler.wasm`;
  const reviewer = openWasmPlugin({ ...policy, from: { url: { url } } }, { clock, log });
  onTestFinished(() => {
    reviewer.close();
    server.close();
  });
  return { reviewer, requests, clock, log, server };
}

describe("a Wasm module", () => {
  test("is fetched once and reused for later reviews", { tags: "main" }, async () => {
    const { reviewer, requests } = await open();
    expect(await reviewer.review(review, never)).toEqual({ uid: "", scale: true, replicas: 5 });
    expect(await reviewer.review(review, never)).toEqual({ uid: "", scale: true, replicas: 5 });
    expect(requests).toEqual(["GET /scaler.wasm"]);
  });

  test("uses the policy's config and function name", { tags: "main" }, async () => {
    const config = { answer: '{"response":{"scale":true,"replicas":4}}' };
    expect(await (await open({ config })).reviewer.review(review, never)).toMatchObject({ replicas: 4 });
    const { reviewer } = await open({ function: "scaleNone" });
    expect(await reviewer.review(review, never)).toMatchObject({ scale: false });
  });

  test("keeps its variables between reviews", async () => {
    const { reviewer } = await open({ function: "remember" });
    expect(await reviewer.review(review, never)).toMatchObject({ replicas: 5 });
    expect(await reviewer.review(review, never)).toMatchObject({ replicas: 7 });
  });

  test("must match the policy's hash, ignoring case", async () => {
    const hash = wasmHash(plugin);
    for (const right of [hash, hash.toUpperCase()])
      expect(await (await open({ hash: right })).reviewer.review(review, never)).toMatchObject({ replicas: 5 });
    const wrong = await open({ hash: "0".repeat(64) });
    await expect(wrong.reviewer.review(review, never)).rejects.toThrow("hash mismatch for module 'main'");
  });

  test.each([
    ["whose function does not exist", "nothing", "unknown function: nothing"],
    ["that sets an error", "fail", "the oracle is silent"],
    ["that traps", "trap", "unreachable"],
    ["that echoes the request", "echo", "the response field is missing"],
  ])("%s fails each review without being fetched again", async (_name, name, message) => {
    const { reviewer, requests } = await open({ function: name });
    for (let attempt = 0; attempt < 2; attempt++) await expect(reviewer.review(review, never)).rejects.toThrow(message);
    expect(requests).toHaveLength(1);
  });

  test("that omits replicas fails the review", async () => {
    const { reviewer } = await open({ config: { answer: '{"response":{"scale":true,"replicas":null}}' } });
    await expect(reviewer.review(review, never)).rejects.toThrow("response.replicas is required");
  });

  test("with WASI is initialized, and finds random bytes and an empty environment", async () => {
    const { reviewer } = await open({}, wasiPlugin);
    // A failed check would trap. This error only means that the module has no output.
    await expect(reviewer.review(review, never)).rejects.toThrow("the response is not valid JSON");
  });

  test("that is invalid or cannot be fetched fails the review", async () => {
    const { reviewer } = await open({}, Buffer.from("no module"));
    await expect(reviewer.review(review, never)).rejects.toThrow("WebAssembly");
    const gone = await open();
    gone.server.close();
    await once(gone.server, "close");
    await expect(gone.reviewer.review(review, never)).rejects.toThrow("no response from the server");
  });

  test("that loops is terminated after 15 seconds, without blocking the event loop", async () => {
    const { reviewer, clock, requests } = await open({ function: "spin" });
    for (let attempt = 0; attempt < 2; attempt++) {
      const refused = expect(reviewer.review(review, never)).rejects.toThrow("the module timed out after 15 s");
      // The fetch's timer has ended, so the pending timer belongs to the call.
      await expect.poll(() => requests.length === 1 && clock.pending).toBe(1);
      await expect.poll(() => clock.advance(15_000).then(() => clock.pending)).toBe(0);
      await refused;
    }
    expect(requests).toHaveLength(1);
  });

  test("is terminated at once when the review is aborted", { tags: "main" }, async () => {
    const { reviewer, clock } = await open({ function: "spin" });
    const abort = new AbortController();
    const refused = expect(reviewer.review(review, abort.signal)).rejects.toThrow("changed");
    abort.abort(new Error("changed"));
    await refused;
    expect(clock.pending).toBe(0);
  });

  test("may write to the log", async () => {
    const { reviewer, log } = await open({ function: "warn" });
    await reviewer.review(review, never);
    expect(log.warn).toHaveBeenCalledExactlyOnceWith({ text: "the oracle is silent" }, "Wasm module log message");
  });
});
