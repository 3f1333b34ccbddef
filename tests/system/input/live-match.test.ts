/**
 * Oversized and foreign input against the real programs, with a limited heap, while a match runs.
 * @module-tag slow
 * @module-tag full
 */
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { connect } from "node:http2";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from "vitest";
import { WebSocket } from "ws";
import { readEndpoints } from "#local/service-endpoints.ts";
import { frame } from "#net/grpc/grpc-frame.ts";
import { postAllocation } from "#tests/process-harness/allocator-clients.ts";
import { type ApiAnswer, type ApiRequest, askPort } from "#tests/process-harness/api.ts";
import { askUdp } from "#tests/process-harness/ask.ts";
import { Cluster } from "#tests/process-harness/cluster.ts";
import { fleet } from "#tests/process-harness/manifests.ts";
import { readProcess } from "#tests/process-harness/processes.ts";
import { resultOf, startCall } from "#tests/process-harness/raw-grpc.ts";
import { SdkServerProgram } from "#tests/process-harness/sdk-server.ts";

/** The heap that Node.js takes in a container of 512 MiB. */
const HEAP = "--max-old-space-size=256";
const TOO_DEEP = "nests deeper than 256 levels";
const TOO_MANY = "has more than 100000 values";
const empties = (count: number): string => `[${"{},".repeat(count - 1)}{}]`;
const keys = (count: number, line: (key: string) => string, separator: string): string =>
  Array.from({ length: count }, (_, index) => line(`k${index}`)).join(separator);

const ask = (port: number, request: ApiRequest): Promise<ApiAnswer> =>
  askPort({ server: `http://127.0.0.1:${port}`, token: "", authority: undefined }, request);
const refused = (code: number, text: string) => ({ code, body: { message: expect.stringContaining(text) } });

async function callGrpc(port: number, path: string, message: Buffer) {
  const session = connect(`http://127.0.0.1:${port}`);
  return resultOf(startCall(session, path).end(frame(message))).finally(() => session.destroy());
}

async function expectSdkLimits({ httpPort, grpcPort }: { httpPort: number; grpcPort: number }): Promise<void> {
  const post = (path: string, body: string) => ask(httpPort, { method: "POST", path, body });
  for (const path of ["/ready", "/health"]) {
    const nested = `{"a":${"[".repeat(2_000_000)}${"]".repeat(2_000_000)}}`;
    expect(await post(path, nested)).toMatchObject(refused(400, TOO_DEEP));
    expect(await post(path, `{"a":${empties(1_300_000)}}`)).toMatchObject(refused(400, TOO_MANY));
  }
  // The largest messages that are accepted: by count with an integer that needs exact parsing, and by size.
  const members = keys(99_000, (key) => `"${key.padEnd(32, "-")}":{}`, ",");
  expect(await post("/health", `{"n":9007199254740993,${members}}`)).toMatchObject({ code: 200 });
  expect(await post("/health", `{"a":"€${"x".repeat(4_000_000)}"}`)).toMatchObject({ code: 200 });
  // A list of 2,000,000 empty values.
  const list = Buffer.concat([Buffer.from("0a8092f401", "hex"), Buffer.alloc(4_000_000, "1a00", "hex")]);
  expect(await callGrpc(grpcPort, "/agones.dev.sdk.beta.SDK/UpdateList", list)).toEqual({
    code: 3,
    message: `the request ${TOO_MANY}`,
  });
}

async function expectBrowserGuard(httpPort: number): Promise<void> {
  const origin = "https://pages.example";
  for (const [header, value] of Object.entries({ Origin: origin, Host: "pages.example" }))
    expect(await ask(httpPort, { method: "POST", path: "/shutdown", headers: { [header]: value } })).toMatchObject(
      refused(403, `the ${header} "${value}" is not loopback`),
    );
  const page = new WebSocket(`ws://127.0.0.1:${httpPort}/shutdown?method=POST`, { origin });
  await expect(once(page, "open")).rejects.toThrow("403");
  const game = new WebSocket(`ws://127.0.0.1:${httpPort}/watch/gameserver`, { origin: "localhost" });
  expect(String(await once(game, "message"))).toContain("object_meta");
  game.terminate();
}

describe("a local cluster", () => {
  const cluster = new Cluster();
  let match: { name: string; address: string; port: number; httpPort: number; grpcPort: number };
  let allocatorPort: number;
  let pids: readonly number[];
  const currentPids = async () => [
    cluster.part("control-plane").pid,
    cluster.part("node-agent").pid,
    await cluster.pid(match.name),
  ];

  beforeAll(async () => {
    vi.stubEnv("NODE_OPTIONS", HEAP);
    await cluster.start("--no-quick-start", "--allocator-port=0", "--sdk-allowed-hosts=tools.example");
    await cluster.stadion("apply -f -", { input: fleet("arena") });
    const [{ metadata: { name = "" } = {}, status } = {}] = await cluster.servers("arena", 1);
    allocatorPort = Number(new URL((await readEndpoints(cluster.dataDir))?.allocatorUrl ?? "").port);
    expect(await postAllocation(allocatorPort)).toMatchObject({ status: 200 });
    const { AGONES_SDK_HTTP_PORT, AGONES_SDK_GRPC_PORT } = readProcess(await cluster.pid(name))?.environment ?? {};
    const sdk = { httpPort: Number(AGONES_SDK_HTTP_PORT), grpcPort: Number(AGONES_SDK_GRPC_PORT) };
    match = { name, address: status?.address ?? "", port: status?.ports?.[0]?.port ?? 0, ...sdk };
    pids = await currentPids();
    expect(cluster.part("control-plane").environment.NODE_OPTIONS).toBe(HEAP);
  });

  afterEach(async () => {
    expect(await currentPids()).toEqual(pids);
    await cluster.server(match.name, "Allocated");
    expect(await askUdp(match, "GAMESERVER")).toBe(`NAME: ${match.name}\n`);
  });

  afterAll(async () => {
    vi.unstubAllEnvs();
    expect(await cluster.end()).toEqual([]);
  });

  test("the allocator refuses a million selectors", async () => {
    const selectors = Buffer.alloc(3_000_000, "4200", "hex");
    expect(await callGrpc(allocatorPort, "/allocation.AllocationService/Allocate", selectors)).toEqual({
      code: 3,
      message: `the request ${TOO_MANY}`,
    });
    expect(await postAllocation(allocatorPort, `{"gameServerSelectors":${empties(1_000_000)}}`)).toMatchObject({
      status: 400,
      body: { message: `the request ${TOO_MANY}` },
    });
    const path = "/apis/allocation.agones.dev/v1/namespaces/default/gameserverallocations";
    const body = `{"spec":{"selectors":${empties(400_000)}}}`;
    expect(await cluster.ask({ method: "POST", path, body })).toMatchObject(refused(400, TOO_MANY));
  });

  test("the API server refuses deeply nested bodies, and processes large bodies within its limits", async () => {
    const post = (resource: string, type: string, body: string) =>
      cluster.ask({
        method: "POST",
        path: `/api/v1/namespaces/default/${resource}?dryRun=All`,
        headers: { "content-type": `application/${type}` },
        body,
      });
    expect(await post("configmaps", "json", "[".repeat(1_000_000))).toMatchObject(refused(400, TOO_DEEP));
    expect(await post("configmaps", "yaml", "[".repeat(200_000))).toMatchObject(refused(400, TOO_DEEP));
    const data = keys(40_000, (key) => ` ${key}: v`, "\n");
    expect(await post("configmaps", "yaml", `metadata: {name: a}\ndata:\n${data}`)).toMatchObject({ code: 201 });
    const pod = `{"metadata":{"name":"a"},"spec":{"containers":${empties(249_000)}}}`;
    expect(await post("pods", "json", pod)).toMatchObject(refused(422, "spec.containers[0].name"));
  });

  test("stadion apply rejects deeply nested, cyclic and oversized files, and names each file and its error", async () => {
    const files = {
      "deep.yaml": ["[".repeat(1_000_000) + "]".repeat(1_000_000), ` ${TOO_DEEP}`],
      "cycle.yaml": ["data: &a {b: *a}", ": The alias *a is inside its own anchor"],
      "wide.json": [empties(2_100_000), " has more than 2000000 values"],
    };
    for (const [name, [text = ""]] of Object.entries(files)) writeFileSync(join(cluster.home, name), text);
    const { code, err } = await cluster.tryStadion(["apply", "-f", cluster.home]);
    expect(code).toBe(1);
    for (const [name, [, message]] of Object.entries(files)) expect(err).toContain(name + message);
  });

  test("the game's SDK ports refuse oversized messages", () => expectSdkLimits(match));

  test("the SDK port returns 403 for a foreign Origin or Host, except one in --sdk-allowed-hosts", async () => {
    await expectBrowserGuard(match.httpPort);
    const headers = { Origin: "https://tools.example" };
    expect(await ask(match.httpPort, { path: "/gameserver", headers })).toMatchObject({ code: 200 });
  });

  test("a sidecar accepts any Host and Origin, and refuses oversized messages within its own heap", async () => {
    const ports = ["--grpc-port=0", "--http-port=0", "--health-port=0", "--address=127.0.0.1"];
    const game = [`--gameserver-name=${match.name}`, "--pod-namespace=default", `--kubeconfig=${cluster.kubeconfig}`];
    await using sidecar = new SdkServerProgram([...game, ...ports], { NODE_OPTIONS: "" });
    const headers = { Host: "game.example", Origin: "https://pages.example" };
    expect(await ask((await sidecar.ports()).httpPort, { path: "/gameserver", headers })).toMatchObject({ code: 200 });
    await expectSdkLimits(await sidecar.ports());
  });
});

test("local mode returns 403 for a foreign Origin or Host, and warns about list values that it drops", async () => {
  await using program = new SdkServerProgram(["--local", "--grpc-port=0", "--http-port=0"]);
  const { httpPort } = await program.ports();
  await expectBrowserGuard(httpPort);
  const body = { capacity: 1000, values: Array.from({ length: 10_000 }, (_, index) => `p${index}`) };
  expect(await ask(httpPort, { method: "PATCH", path: "/v1beta1/lists/players", body })).toMatchObject({
    code: 200,
    body: { values: body.values.slice(0, 1000) },
  });
  await program.prints(/dropped list values beyond the capacity.*dropped=9000/);
});
