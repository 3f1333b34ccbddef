/** One Colyseus process, which is one GameServer. It stays Ready, and Colyseus' matchmaker places the rooms. */
import { createServer } from "node:http";
import { Server } from "@colyseus/core";
import { RedisDriver } from "@colyseus/redis-driver";
import { RedisPresence } from "@colyseus/redis-presence";
import { WebSocketTransport } from "@colyseus/ws-transport";
import { Redis } from "ioredis";
// In your own project, import from "@stadion/sdk".
import { AgonesSDK, type GameServer } from "../../sdks/node/src/index.ts";
import { Nim } from "./nim.ts";

const { PORT = "2567", LISTEN_ADDRESS = "127.0.0.1", REDIS_URL = "redis://127.0.0.1:6379" } = process.env;

const sdk = new AgonesSDK();
await sdk.connect();
const pings = setInterval(() => sdk.health(console.error), 2000);

// The game can start before its GameServer has an address.
const placed = Promise.withResolvers<GameServer>();
const unwatch = sdk.watchGameServer((latest) => latest.status.address && placed.resolve(latest), console.error);
const { objectMeta, status } = await placed.promise;
unwatch();
const host = status.address.includes(":") ? `[${status.address}]` : status.address;

// A closing process answers 503. Without keep-alive, the player's next request reaches another one.
const http = createServer();
http.maxRequestsPerSocket = 1;

// Commands wait for Redis to return. A rejected one would end the process, with all its matches.
const connectToRedis = (): Redis => new Redis(REDIS_URL, { maxRetriesPerRequest: null });

const server = new Server({
  transport: new WebSocketTransport({ server: http }),
  presence: new RedisPresence(connectToRedis()),
  driver: new RedisDriver(connectToRedis()),
  publicAddress: `${host}:${status.portsList[0]?.port}`,
  greet: false,
});
server.define("nim", Nim, { server: objectMeta.name });
// Colyseus also closes after an uncaught exception. Without pings, the server is replaced while its matches finish.
process.on("uncaughtException", () => clearInterval(pings));
// Colyseus handles only the first SIGTERM, and a failed health check can cause two.
process.on("SIGTERM", () => {});
await server.listen(Number(PORT), LISTEN_ADDRESS);
await sdk.ready();
