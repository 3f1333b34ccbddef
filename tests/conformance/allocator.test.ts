/** The allocator service over mTLS, with the clients that matchmakers and operators use. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { MAX_REQUEST_BYTES } from "#api/allocation/limits.ts";
import { useCluster } from "#tests/process-harness/cluster.ts";
import { buildGo } from "./clients.ts";
import { isSelected } from "./sdk.ts";
import { BUILD_TIMEOUT_MS, Workspace } from "./workspace.ts";

describe.runIf(isSelected("allocator"))("allocator", () => {
  const cluster = useCluster("--allocator-mtls");
  const workspace = new Workspace("allocator");
  const cwd = join(cluster.dataDir, "allocator");
  const request = JSON.stringify({ namespace: "default", gameServerSelectors: [{ gameServerState: "ALLOCATED" }, {}] });
  let url: URL;
  beforeAll(async () => {
    url = new URL("/gameserverallocation", JSON.parse(await cluster.stadion("status -o json")).allocatorUrl);
  });

  test.each(["--http1.1", "--http2"])(
    "curl %s allocates with a client certificate, and is refused without one or with an oversized body",
    async (version) => {
      const curl = (...args: string[]) =>
        workspace.run(["curl", "-sS", version, "--cacert", "ca.crt", ...args, url.href], { cwd });
      const identity = ["--cert", "client.crt", "--key", "client.key"];
      expect(JSON.parse(await curl(...identity, "-d", request))).toMatchObject({ source: "local" });
      await expect(curl("-d", request)).rejects.toThrow(/curl: \(\d+\)/);
      writeFileSync(workspace.path("huge.json"), request.padEnd(2 * MAX_REQUEST_BYTES));
      for (const framing of [[], ["-H", "Transfer-Encoding: chunked"]])
        expect(await curl(...identity, ...framing, "-d", `@${workspace.path("huge.json")}`)).toContain("too large");
    },
  );

  test("grpcurl lists, describes and calls the service through reflection", async () => {
    const grpcurl = (...args: string[]) =>
      workspace.run(["grpcurl", "-cacert=ca.crt", "-cert=client.crt", "-key=client.key", ...args], { cwd });
    const allocate = (body: string) => grpcurl("-d", body, url.host, "allocation.AllocationService/Allocate");
    expect(await grpcurl(url.host, "list")).toBe(
      "allocation.AllocationService\ngrpc.health.v1.Health\nstadion.matches.v1.MatchService\n",
    );
    expect(await grpcurl(url.host, "describe", "allocation.AllocationRequest")).toContain("idempotencyKey = 1002");
    expect(JSON.parse(await allocate(request))).toMatchObject({ source: "local" });
    await expect(allocate("{}")).rejects.toThrow("ResourceExhausted");
  });

  test("a generated Go client checks health, allocates and gets the expected error codes", {
    timeout: BUILD_TIMEOUT_MS,
  }, async () => {
    const client = await buildGo(workspace, "allocation/allocation.proto", "./allocate");
    expect((await workspace.run([...client, url.host, cwd])).trimEnd().split("\n")).toEqual([
      "SERVING",
      "OK go",
      "ResourceExhausted there is no available GameServer to allocate",
      expect.stringContaining(
        'Code(422) GameServerAllocation.allocation.agones.dev "" is invalid: spec.metadata.labels',
      ),
      expect.stringMatching(/^Unavailable /),
    ]);
  });
});
