/**
 * The bundled tracer in a local cluster, with a collector that only keeps what it gets.
 * @module-tag slow
 */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { expect, onTestFinished, test, vi } from "vitest";
import { readEndpoints } from "#local/service-endpoints.ts";
import { Cluster, ROOT } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";

const [traceId, parentId] = ["4bf92f3577b34da6a3ce929d0e0e4736", "00f067aa0ba902b7"];

async function open(...flags: string[]) {
  const collector = { isSilent: false, connections: 0, exports: [] as { authorization?: string; body: Buffer }[] };
  const server = createServer(async (request, response) => {
    collector.exports.push({ authorization: request.headers.authorization, body: await buffer(request) });
    if (!collector.isSilent) response.end();
  }).on("connection", () => collector.connections++);
  await once(server.listen(0, "127.0.0.1"), "listening");
  vi.stubEnv("OTEL_EXPORTER_OTLP_ENDPOINT", `http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  vi.stubEnv("OTEL_EXPORTER_OTLP_HEADERS", "authorization=Bearer%20t");
  vi.stubEnv("OTEL_BSP_SCHEDULE_DELAY", "20");
  const cluster = new Cluster();
  onTestFinished(async () => {
    vi.unstubAllEnvs();
    const left = await cluster.end();
    server.close().closeAllConnections();
    expect(left).toEqual([]);
  });
  await cluster.start(...flags);
  const url = (await readEndpoints(cluster.dataDir))?.allocatorUrl;
  const allocate = async (matchId: string): Promise<string> => {
    const response = await fetch(`${url}/gameserverallocation`, {
      method: "POST",
      headers: { "content-type": "application/json", traceparent: `00-${traceId}-${parentId}-01` },
      body: JSON.stringify({ namespace: "default", matchId, waitSeconds: 30 }),
    });
    expect(response.status).toBe(200);
    return JSON.parse(await response.text()).metadata.annotations["stadion.dev/traceparent"];
  };
  return { cluster, collector, allocate };
}

test("with --tracing, the allocator's span is between the caller's and the game's, and a silent collector fails nothing", async () => {
  const { cluster, collector, allocate } = await open("--tracing");
  const [, ownTrace, ownId = ""] = (await allocate("traced-match")).split("-");
  expect([ownTrace, ownId === parentId]).toEqual([traceId, false]);
  const { authorization, body } = await eventually(
    async () => collector.exports[0] ?? Promise.reject(new Error("none")),
  );
  expect(authorization).toBe("Bearer t");
  for (const id of [traceId, parentId, ownId]) expect(body.toString("hex")).toContain(id);
  expect(body.toString()).toContain("traced-match");
  expect(await cluster.stadion("why --match-id traced-match")).toContain(traceId);

  collector.isSilent = true;
  for (let at = 0; at < 50; at++) await allocate("traced-match");
  await cluster.stadion("match end traced-match");
  const log = () => readFileSync(join(cluster.dataDir, "logs/control-plane.log"), "utf8").split("\n");
  await eventually(async () => expect(log().find((line) => line.includes("GameServer ended"))).toContain(traceId));
  expect((await cluster.stop()).code).toBe(0);
});

test("without the flag, the variables send nothing, and the game gets the caller's context", async () => {
  vi.stubEnv("TRACING", "true");
  const { cluster, collector, allocate } = await open();
  expect(await allocate("m")).toBe(`00-${traceId}-${parentId}-01`);
  await cluster.stop();
  expect(collector.connections).toBe(0);
  const refused = await cluster.tryStadion("start --tracing", {
    env: { OTEL_EXPORTER_OTLP_ENDPOINT: "collector:4318" },
  });
  expect(refused).toMatchObject({ code: 2, err: expect.stringContaining("OTEL_EXPORTER_OTLP_ENDPOINT") });
  for (const program of ["allocator", "extensions", "control-plane", "sdk-server"])
    expect(readFileSync(join(ROOT, "dist", `${program}.mjs`), "utf8").includes("BatchSpanProcessor")).toBe(false);
});
