/**
 * Measures a player's latency to each region's ping service, and prints the entries for `multiClusterSetting.latencies`.
 *
 *     node client.ts PLAYER REGION=HOST:PORT...
 */
import { randomUUID } from "node:crypto";
import { createSocket } from "node:dgram";
import { lookup } from "node:dns/promises";
import { setTimeout as sleep } from "node:timers/promises";

const SAMPLES = 5;
/** The ping service replies to 20 datagrams a second from one sender. */
const INTERVAL_MS = 60;
const TIMEOUT_MS = 1000;

/** The median round-trip time in whole milliseconds. Undefined if most datagrams were lost. */
async function measure(host: string, port: number): Promise<number | undefined> {
  // Resolving the name first keeps DNS out of the measurement.
  const { address, family } = await lookup(host);
  await using socket = createSocket(family === 6 ? "udp6" : "udp4");
  const sentAt = new Map<string, number>();
  const times: number[] = [];
  const complete = Promise.withResolvers<void>();
  // A failed send counts as a lost datagram.
  socket.on("error", () => {});
  // Each datagram is unique, so a late or duplicate reply is not taken for another.
  socket.on("message", (reply) => {
    const started = sentAt.get(String(reply));
    if (started === undefined) return;
    sentAt.delete(String(reply));
    if (times.push(performance.now() - started) === SAMPLES) complete.resolve();
  });
  for (let sample = 0; sample < SAMPLES; sample++) {
    const token = randomUUID();
    sentAt.set(token, performance.now());
    socket.send(token, port, address);
    await sleep(INTERVAL_MS);
  }
  const timer = setTimeout(complete.resolve, TIMEOUT_MS);
  await complete.promise;
  clearTimeout(timer);
  // A lost datagram counts as the slowest.
  const median = times.sort((a, b) => a - b)[Math.floor(SAMPLES / 2)];
  return median === undefined ? undefined : Math.ceil(median);
}

const [player, ...regions] = process.argv.slice(2);
const targets = regions.map((each) => /^([^=]+)=\[?(.+?)\]?:(\d{1,5})$/.exec(each));
if (!player || targets.length === 0 || targets.includes(null)) {
  console.error("Usage: client.ts PLAYER REGION=HOST:PORT...");
  process.exit(2);
}

const latencies = await Promise.all(
  targets.map(async (target) => {
    const [, region, host = "", port] = target ?? [];
    const ms = await measure(host, Number(port)).catch(() => undefined);
    // Leave an unreachable region out. A latency of 0 would make it the nearest.
    if (ms === undefined) console.error(`${region} did not respond`);
    return ms === undefined ? [] : [{ player, region, ms }];
  }),
);
console.log(JSON.stringify(latencies.flat()));
