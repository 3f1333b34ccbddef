import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { text } from "node:stream/consumers";
import { expect, onTestFinished, test, vi } from "vitest";
import { openEarlyPort } from "./early-port.ts";
import { listen, takeOver } from "./listen.ts";

const place = { host: "localhost", port: 0 };

async function open(limit: number) {
  const early = await openEarlyPort(place, limit);
  const { port } = early.server.address() as AddressInfo;
  const echo = createServer((socket) => socket.once("data", (data) => socket.end(data)));
  onTestFinished(() => void echo.close());
  function ask(message: string, host = "127.0.0.1") {
    const socket = connect(port, host);
    socket.write(message);
    return text(socket).catch(() => "");
  }
  return { early, port, echo, ask };
}

test("connections up to the limit are held, and are served by the server that takes over", async () => {
  const { early, echo, ask } = await open(2);
  const held = [ask("one"), ask("two")];
  await vi.waitFor(() => expect(early.held).toHaveLength(2));
  expect(await ask("too many")).toBe("");
  await takeOver(echo, place, early);
  expect(await Promise.all([...held, ask("later")])).toEqual(["one", "two", "later"]);
});

test("localhost ends up with the same addresses as without an early port", async () => {
  const [plain, { early, echo, ask }] = await Promise.all([open(1), open(1)]);
  await once(plain.early.server.close(), "close");
  await listen(plain.echo, { ...place, port: plain.port });
  await takeOver(echo, place, early);
  expect(await ask("hello", "::1")).toBe(await plain.ask("hello", "::1"));
});

test("closing the server frees the port for the next one", async () => {
  const { early, port, echo, ask } = await open(1);
  const first = createServer();
  await takeOver(first, place, early);
  await once(first.close(), "close");
  await listen(echo, { ...place, port });
  expect(await ask("again")).toBe("again");
});
