#!/usr/bin/env node
/** Reports what it has inherited, and leaves as much behind as it can. It listens on loopback, unless LISTEN_ADDRESS is set. */
import { spawn } from "node:child_process";
import { createSocket } from "node:dgram";
import { readdirSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import AgonesSDK from "@google-cloud/agones-sdk";

const sdk = new AgonesSDK();
const socket = createSocket("udp4");
const files = readdirSync(tmpdir());
const later = (action) => void setTimeout(action, 50);

const commands = {
  look: async () => {
    const { objectMeta } = await sdk.getGameServer();
    return { pid: process.pid, files, labels: Object.fromEntries(objectMeta.labelsMap) };
  },
  litter: async () => {
    writeFileSync(join(tmpdir(), "replay"), "");
    await sdk.setLabel("winner", "ana");
    console.log(`littered in ${process.pid}`);
    return { child: spawn("sleep", ["600"], { detached: true, stdio: "ignore" }).pid };
  },
  shutdown: () => later(() => sdk.shutdown()),
  exit: () => later(() => process.exit(0)),
  crash: () => later(() => process.exit(3)),
};

socket.on("message", async (datagram, { address, port }) => {
  socket.send(JSON.stringify((await commands[datagram.toString().trim()]?.()) ?? {}), port, address);
});

await sdk.connect();
console.log(`started ${process.pid}`);
setInterval(() => sdk.health(() => {}), 1_000);
socket.bind(Number(process.env.PORT ?? 7654), process.env.LISTEN_ADDRESS ?? "127.0.0.1", () => sdk.ready());
