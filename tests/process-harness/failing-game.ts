/** A game that fails in the way that a datagram names, and a Fleet that runs it. */

const SOURCE = `
const call = (path) =>
  fetch("http://localhost:" + process.env.AGONES_SDK_HTTP_PORT + path, { method: "POST", body: "{}" });
const health = setInterval(() => call("/health").catch(() => {}), 500);
const failures = {
  exit: () => process.exit(3),
  segfault: () => process.kill(process.pid, "SIGSEGV"),
  hang: () => clearInterval(health),
  "crash-on-stop": () => process.on("SIGTERM", failures.exit),
  "hang-on-stop": () => process.on("SIGTERM", () => console.log("still saving")),
  "save-on-stop": () => process.on("SIGTERM", () => process.exit(0)),
  shutdown: () => call("/shutdown"),
  ready: () => call("/ready"),
  leak: () => { for (const kept = []; ; ) kept.push(Buffer.alloc(1 << 24, 1)); },
};
const socket = require("node:dgram").createSocket("udp4");
socket.on("message", (message, { port, address }) => {
  const name = String(message).trim();
  console.log("about to " + name + " \\x1b[2J");
  socket.send("ok", port, address, failures[name]);
});
const ready = () => call("/ready").then((response) => response.ok || Promise.reject()).catch(() => setTimeout(ready, 200));
socket.bind(Number(process.env.PORT ?? 7654), ready);
`;

export interface FailingFleetOptions {
  readonly replicas: number;
  /** Fields of the game's container, of the Pod spec and of the GameServer spec. */
  readonly container: object;
  readonly pod?: object;
  readonly spec?: object;
}

export function failingFleet(name: string, { replicas, container, pod, spec }: FailingFleetOptions): object {
  const containers = [{ name: "game", args: ["-e", SOURCE], ...container }];
  const template = { spec: { containers, terminationGracePeriodSeconds: 2, ...pod } };
  return {
    apiVersion: "agones.dev/v1",
    kind: "Fleet",
    metadata: { name },
    spec: { replicas, template: { spec: { ports: [{ name: "default", containerPort: 7654 }], template, ...spec } } },
  };
}
