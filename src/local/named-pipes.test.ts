/** Runs the Windows code paths on any system. Elsewhere, the name of a pipe is a socket file in the working directory. */
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { connect as connectSocket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { statusError } from "#api/meta/status.ts";
import { httpTransport } from "#kube/transport/transport-http.ts";
import { createHttpServer } from "#local-kube/apiserver/http-server.ts";
import { createAgentClient } from "#local-kube/node/agent-client.ts";
import { createAgentServer } from "#local-kube/node/agent-server.ts";
import { statusResponse } from "#net/http/api-listener.ts";
import { socketAddress } from "#net/http/local-socket.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { silentLogger } from "#runtime/logger.ts";
import { agentSocket, apiSocket, connect } from "./connection.ts";
import { connectToSupervisor, listenForStop } from "./stop-requests.ts";

let folder: string;

beforeEach(() => {
  const cwd = process.cwd();
  folder = mkdtempSync(join(tmpdir(), "stadion-pipes-"));
  writeFileSync(join(folder, "token"), "secret\n");
  process.chdir(folder);
  const platform = vi.spyOn(process, "platform", "get").mockReturnValue("win32");
  return () => {
    platform.mockRestore();
    process.chdir(cwd);
    rmSync(folder, { recursive: true });
  };
});

async function expectUnauthorized(socket: string): Promise<void> {
  for (const token of [undefined, "", "wrong"]) {
    const transport = httpTransport({ socketPath: socketAddress(socket), token });
    const response = transport.exchange({ method: "GET", path: "/containers" }).finally(transport.close);
    await expect(response).rejects.toMatchObject({ status: { code: 401 } });
  }
}

test("each data folder has its own pipes, however its path is spelled", () => {
  mkdirSync("a");
  symlinkSync("a", "link");
  const address = socketAddress(apiSocket(join(folder, "a")));
  expect(address).toMatch(/^\\\\\.\\pipe\\stadion-[0-9a-f]{32}-api\.sock$/);
  for (const same of ["a", "A", "link"]) expect(socketAddress(apiSocket(same))).toBe(address);
  expect(socketAddress(apiSocket("b"))).not.toBe(address);
});

test("the API's pipe requires the token, which clients read from the data folder", async () => {
  const { status } = statusError("NotFound", "reached the handler");
  const server = createHttpServer(async () => statusResponse(status), { token: "secret", log: silentLogger });
  onTestFinished(server.close);
  await server.listenSocket(apiSocket(folder));
  await expectUnauthorized(apiSocket(folder));
  const { transport, close } = connect(folder, clock);
  await expect(transport.exchange({ method: "GET", path: "/" }).finally(close)).rejects.toThrow("reached the handler");
});

test("the agent's pipe requires the token, and rejects every request while there is none", async () => {
  const socketPath = agentSocket(folder);
  const client = createAgentClient(socketPath);
  expect(await client.identity()).toBeUndefined();
  const server = createAgentServer({
    socketPath,
    clock,
    containers: () => [],
    matches: async () => [],
    endedPods: vi.fn(),
    usage: vi.fn(),
    identity: vi.fn(),
    openLog: vi.fn(),
    sessionFor: vi.fn(),
    stop: vi.fn(),
  });
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  void server.run(stop.signal);
  await server.ready?.();
  expect(await client.containers()).toEqual([]);
  await expectUnauthorized(socketPath);
  writeFileSync(join(folder, "token"), "");
  await expectUnauthorized(socketPath);
});

test("the stop pipe requires the token, and rejects every request while there is none", async () => {
  const listener = await listenForStop(folder, false, clock);
  onTestFinished(() => listener.finish(false));
  const open = () => connectToSupervisor(folder, new AbortController().signal, clock);
  for (const request of ["end\n", "Bearer \n", "Bearer wrong\nend\n"]) {
    const socket = connectSocket(socketAddress(join(folder, "stop.sock")));
    socket.write(request);
    expect(await text(socket)).toBe("unauthorized\n");
  }
  writeFileSync(join(folder, "token"), "");
  await expect(open()).rejects.toThrow("cannot read a valid token");
  expect(listener.requested.aborted).toBe(false);

  writeFileSync(join(folder, "token"), "secret\n");
  using client = await open();
  listener.requested.addEventListener("abort", () => listener.finish(true));
  expect(await client?.stop(true)).toBe("kept");
});
