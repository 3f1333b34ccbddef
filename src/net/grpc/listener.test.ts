import { once } from "node:events";
import { connect, createServer, type Server, type Socket } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { MAX_CONNECTIONS, openServer } from "./listener.ts";

/** How many connections a server has open. */
const open = (server: Server) => new Promise((resolve) => server.getConnections((_, count) => resolve(count)));

test("refuses connections beyond MAX_CONNECTIONS, and accepts another when one closes", { tags: "extra" }, async () => {
  let [refused, makeRoomCalls] = [0, 0];
  const server = createServer((socket) => socket.on("error", () => {}).resume());
  const port = await openServer(
    server,
    { host: "127.0.0.1", port: 0, onConnectionLimit: () => refused++ },
    () => makeRoomCalls++,
  );
  const sockets: Socket[] = [];
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  const dial = (): Socket => {
    const socket = connect(port, "127.0.0.1").on("error", () => {});
    sockets.push(socket);
    return socket;
  };
  const first = dial();
  for (let count = 1; count < MAX_CONNECTIONS; count++) await once(dial(), "connect");
  await once(dial(), "close");
  await once(dial(), "close");
  expect({ refused, makeRoomCalls }).toEqual({ refused: 2, makeRoomCalls: 2 });
  first.destroy();
  await expect.poll(() => open(server)).toBe(MAX_CONNECTIONS - 1);
  const next = dial();
  await once(next, "connect");
  await expect.poll(() => open(server)).toBe(MAX_CONNECTIONS);
  expect(refused).toBe(2);
});
