/** A game with Agones' own Node.js SDK, which always dials localhost. It replies to commands on UDP port 7654. */
import { createSocket } from "node:dgram";
import AgonesSDK from "@google-cloud/agones-sdk";

const sdk = new AgonesSDK();
const socket = createSocket("udp6");
let watched = {};
let pings;
/** Whether the last reset came before the next allocation. */
let wasFirst;

const lastAllocated = async () =>
  new Map((await sdk.getGameServer()).objectMeta.annotationsMap).get("agones.dev/last-allocated");

/** Offers the server again, and only then resets its values. */
async function readyAgain() {
  // After a pause, Ready() is written at once and the resets an interval later.
  await new Promise((resolve) => setTimeout(resolve, 600));
  const before = await lastAllocated();
  await sdk.ready();
  await Promise.all([sdk.setLabel("open", "true"), sdk.beta.setCounterCount("rooms", 0)]);
  return before === (await lastAllocated());
}

const commands = {
  AGAIN: () => {
    wasFirst = readyAgain();
  },
  LABEL: (key, value) => sdk.setLabel(key, value),
  SHUTDOWN: () => sdk.shutdown(),
  UNHEALTHY: () => clearInterval(pings),
};

async function reply(text) {
  if (text === "WATCHED") return JSON.stringify(watched);
  if (text === "WAS_FIRST") return `${await wasFirst}`;
  const [command, ...words] = text.split(" ");
  await commands[command](...words);
  return `ACK: ${text}`;
}

function watch() {
  sdk.watchGameServer(
    ({ status, objectMeta }) => {
      watched = { state: status.state, labels: Object.fromEntries(objectMeta.labelsMap) };
    },
    () => {},
  );
  // An SDK server that stops in order ends the stream without an error.
  sdk.streams.at(-1).on("status", () => setTimeout(watch, 500));
}

/** The signal that follows SHUTDOWN can arrive before that command's reply has been sent. */
let shuttingDown;
socket.on("message", (datagram, { address, port }) => {
  const sent = reply(datagram.toString())
    .catch(String)
    .then((text) => new Promise((resolve) => socket.send(text, port, address, resolve)));
  if (datagram.toString() === "SHUTDOWN") shuttingDown = sent;
});
process.on("SIGTERM", async () => {
  await shuttingDown;
  process.exit();
});

sdk.connect().then(() => {
  watch();
  pings = setInterval(() => sdk.health(() => {}), 2000);
  socket.bind(7654, () => sdk.ready());
});
