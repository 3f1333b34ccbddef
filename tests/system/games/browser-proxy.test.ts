/** Where the browser game's proxies send a request, with stand-ins for the games, the matchmaker and DNS. */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer } from "node:http";
import { get } from "node:https";
import { Server } from "socket.io";
import { io } from "socket.io-client";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { WebSocket, WebSocketServer } from "ws";
import { writeCertificate } from "#tests/process-harness/browser-game.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { freePort } from "#tests/process-harness/free-port.ts";
import { NGINX, Nginx } from "#tests/process-harness/nginx.ts";

const resources = new AsyncDisposableStack();
afterAll(() => resources.disposeAsync());

/**
 * Responds with its name and the path. It also has a WebSocket echo service at `/`, and Socket.IO, which reports the handshake.
 * `/stream` sends the request's headers, and never ends.
 */
async function standIn(name: string, host: string, port: number): Promise<void> {
  const sockets = new WebSocketServer({ noServer: true });
  const server = createServer(
    { shouldUpgradeCallback: ({ headers }) => "sec-websocket-key" in headers },
    ({ url, headers }, response) =>
      url === "/stream" ? response.write(JSON.stringify(headers)) : response.end(`reached ${name} ${url}`),
  );
  server.on("upgrade", (request, socket, head) => {
    if (request.url !== "/") return;
    sockets.handleUpgrade(request, socket, head, (each) => each.on("message", (data) => each.send(data)));
  });
  new Server(server, { serveClient: false }).on("connection", (socket) =>
    socket.on("ask", (reply) => reply(socket.handshake)),
  );
  await once(resources.use(server).listen(port, host), "listening");
}

/** Resolves the given names, and every other to `other`. No name has an IPv6 address. */
async function startDns(addresses: Readonly<Record<string, string>>, other: string): Promise<number> {
  const socket = resources.use(createSocket("udp4"));
  socket.on("message", (query, { port, address }) => {
    const labels: string[] = [];
    let at = 12;
    for (; query[at]; at += query[at]! + 1) labels.push(query.toString("latin1", at + 1, at + 1 + query[at]!));
    const name = labels.join(".");
    const isUnknownServer = !addresses[name] && /^[^.]+\.four\.default\.svc\.cluster\.local$/.test(name);
    const hasAnswer = !isUnknownServer && query.readUInt16BE(at + 1) === 1;
    const header = Buffer.from(`818${isUnknownServer ? 3 : 0}0001000${Number(hasAnswer)}00000000`, "hex");
    const ip = Buffer.from((addresses[name] ?? other).split(".").map(Number));
    const answer = hasAnswer ? [Buffer.from("c00c00010001000000050004", "hex"), ip] : [];
    socket.send(Buffer.concat([query.subarray(0, 2), header, query.subarray(12, at + 5), ...answer]), port, address);
  });
  await once(socket.bind(0, "127.0.0.1"), "listening");
  return socket.address().port;
}

interface Proxy {
  readonly nginx: Nginx;
  /** The path of the one game. */
  readonly path: string;
  /** What a visitor might put after /play/ to reach something else. Each must reach no more than the game. */
  readonly others: readonly string[];
  /** The host and port of a listener that must stay out of reach. */
  readonly forbidden: string;
}

async function singleHost(): Promise<Proxy> {
  const [game, otherFleet, matchmaker, sdk] = [7951, 7952, await freePort(), await freePort()];
  await standIn("game", "127.0.0.2", game);
  await standIn("matchmaker", "127.0.0.1", matchmaker);
  await standIn("forbidden", "127.0.0.1", otherFleet);
  for (const host of ["127.0.0.1", "127.0.0.2"]) await standIn("forbidden", host, sdk);
  const nginx = resources.use(await Nginx.forSingleHost(matchmaker));
  const others = [otherFleet, sdk, `0${sdk}`, `${game}/../${sdk}`].map(String);
  return { nginx, path: `/play/${game}`, others, forbidden: `127.0.0.1:${sdk}` };
}

async function kubernetes(): Promise<Proxy> {
  const [game, matchmaker, sdk] = [await freePort(), await freePort(), await freePort()];
  await standIn("game", "127.0.0.3", game);
  await standIn("forbidden", "127.0.0.3", sdk);
  await standIn("matchmaker", "127.0.0.4", matchmaker);
  for (const port of [game, matchmaker]) await standIn("forbidden", "127.0.0.5", port);
  const addresses = {
    "four-abcde-fghij.four.default.svc.cluster.local": "127.0.0.3",
    "four-matchmaker.default.svc.cluster.local": "127.0.0.4",
  };
  const dns = await startDns(addresses, "127.0.0.5");
  const nginx = resources.use(await Nginx.forKubernetes({ dns, game, matchmaker }));
  const service = "four-x.other.default.svc.cluster.local";
  const others = [
    ...["four-gone", "four-matchmaker", "*", "four-x.other", "four-x%2eother", `four-${"x".repeat(300)}`],
    ...["", "%2f", "%23", "%3f", `:${game}%2f`].map((end) => service + end),
    `four-abcde-fghij.four.default.svc.cluster.local:${sdk}%2f`,
  ];
  return { nginx, path: "/play/four-abcde-fghij", others, forbidden: `127.0.0.3:${sdk}` };
}

describe.skipIf(!NGINX).for([singleHost, kubernetes].map((start) => ({ start, name: start.name })))(
  "the proxy for $name",
  ({ start }) => {
    let proxy: Proxy;
    beforeAll(async () => {
      proxy = await start();
    });
    const reached = async (target: string, host?: string): Promise<string> =>
      /reached (.*)/.exec(await proxy.nginx.ask(target, host))?.[1] ?? "nothing";

    test("routes by the path alone", async () => {
      const { path, forbidden } = proxy;
      for (const host of ["play.example.com", forbidden, "other.default.svc.cluster.local"]) {
        expect(await reached("/", host)).toBe("matchmaker /");
        expect(await reached(path, host)).toBe("game /");
      }
      expect(await reached(`http://${forbidden}${path}`)).toBe("game /");
      expect(await reached(`http://${forbidden}/`)).toBe("matchmaker /");
    });

    test("passes on the rest of the path and the query as they were sent", async () => {
      for (const rest of ["/", "/rooms/1?ticket=a%26b&c=/d", "/a%2Fb%3Fc%20%C3%A9//d", "/%0d%0aHost:%20x"])
        expect(await reached(proxy.path + rest)).toBe(`game ${rest}`);
      expect(await reached(`${proxy.path}?ticket=a/b`)).toBe("game /?ticket=a/b");
      expect(await reached(`/${proxy.path}`)).toBe("game /");
    });

    test.for(["polling", "websocket", "polling, websocket"])("carries Socket.IO over %s", async (names) => {
      const host = `127.0.0.1:${proxy.nginx.port}`;
      const transports = names.split(", ");
      const socket = io(`https://${host}`, {
        path: `${proxy.path}/socket.io/`,
        transports,
        query: { ticket: "a&b" },
        extraHeaders: { "X-Forwarded-For": "192.0.2.1" },
        rejectUnauthorized: false,
        reconnection: false,
        forceNew: true,
      });
      onTestFinished(() => void socket.close());
      await new Promise<void>((resolve, reject) => socket.on("connect", resolve).on("connect_error", reject));
      await eventually(() => expect(socket.io.engine.transport.name).toBe(transports.at(-1)));
      expect(await socket.emitWithAck("ask")).toMatchObject({
        query: { ticket: "a&b" },
        headers: { host, "x-forwarded-for": "127.0.0.1", "x-forwarded-proto": "https" },
      });
    });

    test("streams responses, and tells the matchmaker and the game who is asking", async () => {
      const host = `127.0.0.1:${proxy.nginx.port}`;
      for (const path of ["", proxy.path]) {
        const request = get(`https://${host}${path}/stream`, { rejectUnauthorized: false });
        onTestFinished(() => void request.destroy());
        const [response] = await once(request, "response");
        const [headers] = await once(response, "data");
        expect(JSON.parse(headers)).toMatchObject({ host, "x-forwarded-for": "127.0.0.1" });
      }
    });

    test("reaches nothing but the game's port and the matchmaker", { tags: "extra" }, async () => {
      const { path, others, forbidden } = proxy;
      const endings = ["/", "/shutdown", "%0a", "%00", "%0d%0aHost:%20x", "%20", ";x", "#x"];
      const targets = [
        ...[...others, forbidden, `/${forbidden}`, "unix:/x:", "../..", ""].map((other) => `/play/${other}`),
        ...[...endings, `@${forbidden}`, `%40${forbidden}%2f`, `:${forbidden.split(":")[1]}`].map((end) => path + end),
        ...[`//${forbidden}/`, `@${forbidden}/`, `/@${forbidden}/`, `?@${forbidden}/`].flatMap((end) => [
          end,
          path + end,
        ]),
      ];
      for (const target of targets)
        expect(await reached(target), target).toMatch(/^(nothing|game \/.*|matchmaker .*)$/);
    });

    test("keeps a connection through a renewal, a reload and a graceful stop", { tags: "extra" }, async () => {
      const { nginx, path } = proxy;
      const socket = new WebSocket(`wss://127.0.0.1:${nginx.port}${path}`, { rejectUnauthorized: false });
      resources.defer(() => socket.terminate());
      await once(socket, "open");
      await writeCertificate(nginx.folder, "second");
      if (start === kubernetes) expect(await nginx.certificate(), "without a reload").toBe("second");
      nginx.signal("SIGHUP");
      await eventually(async () => expect(await nginx.certificate()).toBe("second"));
      nginx.signal("SIGQUIT");
      await eventually(() => expect(nginx.certificate()).rejects.toThrow(/ECONNREFUSED/));
      socket.send("still here");
      expect(String(await once(socket, "message").then(([data]) => data))).toBe("still here");
    });
  },
);
