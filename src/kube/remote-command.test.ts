/** A scripted WebSocket server stands in for Kubernetes. */
import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
import { type WebSocket, WebSocketServer } from "ws";
import { openRemoteCommand, type RemoteRequest } from "./remote-command.ts";
import { TransportError } from "./transport/transport.ts";
import { httpTransport } from "./transport/transport-http.ts";

const SUCCESS = Buffer.from('\x03{"status":"Success"}');

async function open(request: Partial<RemoteRequest>) {
  const server = createServer().listen(0, "127.0.0.1");
  // As the kubelet does, it refuses a client that accepts only JSON.
  const verifyClient = ({ req }: { req: IncomingMessage }): boolean => req.headers.accept === "*/*";
  const connected = once(new WebSocketServer({ server, verifyClient }), "connection");
  await once(server, "listening");
  const transport = httpTransport({ origin: `http://127.0.0.1:${(server.address() as AddressInfo).port}` });
  const target = { namespace: "default", pod: "a", container: "game", command: ["cat"] };
  const signal = new AbortController().signal;
  const remote = await openRemoteCommand(transport, { ...target, stdin: false, isLocal: false, signal, ...request });
  onTestFinished(() => {
    remote[Symbol.dispose]();
    server.close();
  });
  const [peer, { socket }] = (await connected) as [WebSocket, IncomingMessage];
  return { remote, peer, socket };
}

test("a command without input fails if Kubernetes loses the node", async () => {
  const { remote, peer } = await open({});
  // Kubernetes translates version 5, and then makes up this result.
  if (peer.protocol.startsWith("v5")) peer.send(SUCCESS);
  peer.close();
  await expect(remote.exitCode()).rejects.toThrow(TransportError);
});

test.each([
  [{ stdin: true, isLocal: false }, false],
  [{ stdin: true, isLocal: true }, true],
  [{ stdin: false, isLocal: true }, true],
])("%j uses version 5, and its success is confirmed: %s", async (request, isConfirmed) => {
  const { remote, peer } = await open(request);
  expect([peer.protocol, remote.confirmsSuccess]).toEqual(["v5.channel.k8s.io", isConfirmed]);
});

test("pings an idle connection, but not one whose output is waiting", async () => {
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
  onTestFinished(() => void vi.useRealTimers());
  const [hasOutput, reads] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const output = (): Promise<void> => {
    hasOutput.resolve();
    return reads.promise;
  };
  const { remote, peer, socket } = await open({ output });
  vi.advanceTimersByTime(15_000);
  await once(peer, "ping");
  const pinged = vi.fn();
  peer.on("ping", pinged);
  const code = remote.exitCode();
  // They arrive together.
  socket.cork();
  for (let count = 0; count < 100; count++) peer.send(Buffer.from("\x01x"));
  peer.send(SUCCESS);
  socket.uncork();
  await hasOutput.promise;
  vi.advanceTimersByTime(60_000);
  // This arrives after any ping.
  remote.endInput();
  await once(peer, "message");
  reads.resolve();
  expect(await code).toBe(0);
  expect(pinged).not.toHaveBeenCalled();
});
