/**
 * A game with Agones' own Node.js SDK. It replies to a datagram with the last state that its watch delivered, and to `END` by
 * shutting down. Its argument says what it does when a stream ends: `ignore`, `reopen`, or `exit` like Agones' example game.
 */
import { createSocket } from "node:dgram";
import { connect, createServer } from "node:net";
import { pipeline } from "node:stream";
import AgonesSDK from "@google-cloud/agones-sdk";

// Agones' SDK knows only localhost. With this second argument, it reaches a node SDK server without the forwarder.
const { AGONES_SDK_GRPC_HOST: sdkHost, AGONES_SDK_GRPC_PORT: sdkPort } = process.env;
if (process.argv[3] === "remote") createServer(relay).listen(Number(sdkPort), "127.0.0.1");

/** An attempt to connect gets no reply while the node SDK server's Pod is being removed, so it needs a time limit. */
function relay(own) {
  const remote = connect({ port: Number(sdkPort), host: sdkHost, timeout: 2000 });
  remote.on("connect", () => remote.setTimeout(0));
  remote.on("timeout", () => remote.destroy());
  pipeline(own, remote, own, () => {});
}

const mode = process.argv[2];
const sdk = new AgonesSDK();
const socket = createSocket("udp4");
let state = "none";
let hasPingFailed = false;

function watch() {
  sdk.watchGameServer(
    ({ status }) => {
      state = status.state;
    },
    () => {},
  );
  if (mode === "reopen") sdk.streams.at(-1).on("status", () => setTimeout(watch, 200));
}

function ping() {
  if (hasPingFailed && mode === "exit") process.exit(1);
  if (hasPingFailed && mode === "reopen") sdk.healthStream = undefined;
  const isNew = !sdk.healthStream;
  hasPingFailed = false;
  sdk.health(() => {});
  if (isNew)
    sdk.healthStream.on("status", () => {
      hasPingFailed = true;
    });
}

socket.on("message", (datagram, { address, port }) => {
  socket.send(state, port, address);
  if (datagram.toString() === "END") void sdk.shutdown();
});
process.on("SIGTERM", () => process.exit());

sdk.connect().then(() => {
  watch();
  ping();
  setInterval(ping, 500);
  const { PORT = 7654, LISTEN_ADDRESS = "127.0.0.1" } = process.env;
  socket.bind(Number(PORT), LISTEN_ADDRESS, () => sdk.ready());
});
