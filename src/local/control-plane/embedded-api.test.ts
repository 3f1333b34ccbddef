/** @module-tag extra */
import { once } from "node:events";
import { existsSync } from "node:fs";
import { type IncomingMessage, request } from "node:http";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { expect, onTestFinished, test } from "vitest";
import { CONFIG_MAPS } from "#api/core/resources.ts";
import { httpTransport } from "#kube/transport/transport-http.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { openDataFolder, writeKubeconfig } from "../data-folder.ts";
import { dataFolder, open, openApi } from "../testing/embedded-api-fixture.ts";
import { openListeners } from "./api-listeners.ts";

test("objects persist when the folder is reopened", { tags: "main" }, async () => {
  const folder = dataFolder();
  const first = await open(folder);
  expect(first.address).toMatch(/^https:\/\/127\.0\.0\.1:\d+$/);
  // A port outside the ephemeral range.
  expect(Number(new URL(first.address).port)).toBeLessThanOrEqual(32_000);
  await first.client.create(CONFIG_MAPS, {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name: "a", namespace: "default" },
  });
  await first.close();
  expect(existsSync(join(folder, "api.sock"))).toBe(false);
  const second = await open(folder);
  expect((await second.client.get(CONFIG_MAPS, "default", "a")).metadata.name).toBe("a");
  await second.close();
});

test("reuses its chosen port while it is free, because kubeconfigs contain it", async () => {
  const folder = dataFolder();
  const first = await open(folder);
  await first.close();
  const data = await openDataFolder(folder);
  await writeKubeconfig(data, first.address);
  data.release();
  const second = await open(folder);
  expect(second.address).toBe(first.address);
  await second.close();
  const taken = createServer().listen(Number(new URL(first.address).port), "127.0.0.1");
  await once(taken, "listening");
  onTestFinished(() => void taken.close());
  const third = await open(folder);
  expect(third.address).not.toBe(first.address);
  await third.close();
});

test("reports a port that is in use before it serves anything", { tags: "main" }, async () => {
  const taken = createServer().listen(0, "127.0.0.1");
  await once(taken, "listening");
  onTestFinished(() => void taken.close());
  const { port } = taken.address() as AddressInfo;
  const listeners = openListeners({ dataDir: dataFolder(), apiPort: port, clock, log });
  await expect(listeners.bound).rejects.toMatchObject({ code: "EADDRINUSE", port });
  await expect(listeners.address).rejects.toMatchObject({ code: "EADDRINUSE" });
  await listeners.close();
});

test("opening a folder that is already open fails with StoreInUse", async () => {
  const folder = dataFolder();
  const { close } = await open(folder);
  await expect(open(folder)).rejects.toMatchObject({ code: "StoreInUse" });
  await close();
});

test("the socket listens before the API is ready, and early requests are served afterwards", async () => {
  const dataDir = dataFolder();
  const { api, listeners } = await openApi(dataDir);
  const stop = new AbortController();
  const transport = httpTransport({ socketPath: join(dataDir, "api.sock") });
  let answered = false;
  const early = transport.exchange({ method: "GET", path: "/version" }).finally(() => {
    answered = true;
  });
  const address = await listeners.address;
  expect(answered).toBe(false);
  const running = api.server.run(stop.signal);
  await api.server.ready?.();
  await expect(early).resolves.toMatchObject({ gitVersion: expect.any(String) });
  expect(address).toMatch(/^https:/);
  await transport.close();
  stop.abort();
  await running;
  await api.close();
});

test("waiting requests get a response if the API stops before it is ready", { tags: "main" }, async () => {
  const dataDir = dataFolder();
  const { api } = await openApi(dataDir);
  const socketPath = join(dataDir, "api.sock");
  await expect.poll(() => existsSync(socketPath)).toBe(true);
  const early = request({ socketPath, path: "/version", headers: { expect: "100-continue" } });
  early.end();
  // The server has read the request.
  await once(early, "continue");
  const answered = once(early, "response") as Promise<[IncomingMessage]>;
  await api.close();
  const [response] = await answered;
  expect(response.statusCode).toBe(503);
  // No connection holds it open until the grace period ends.
  expect(response.headers.connection).toBe("close");
  expect(JSON.parse(await text(response))).toMatchObject({ kind: "Status", message: "the API server is stopping" });
});

test("moves to another port if a second cluster listens on the chosen one first", { tags: "main" }, async () => {
  const listeners = openListeners({ dataDir: dataFolder(), apiPort: 0, clock, log });
  const { port } = (await listeners.bound).address() as AddressInfo;
  await using other = createServer().listen(port, "127.0.0.1");
  await once(other, "listening");
  const address = await listeners.address.finally(listeners.close);
  expect(new URL(address).port).not.toBe(`${port}`);
});
