/**
 * Ports that another program has, and listening addresses that players cannot reach.
 * @module-tag slow
 */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer } from "node:net";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { runOf } from "#rules/gameserver/reuse.ts";
import { askUdp } from "#tests/process-harness/ask.ts";
import { ownPorts, ROOT, useCluster } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { fleet, gameSpec, IMAGE } from "#tests/process-harness/manifests.ts";
import { killAll } from "#tests/process-harness/processes.ts";

const [, range = "", ...sdkPorts] = ownPorts();
const FIRST = Number.parseInt(range, 10);
const GAME = [process.execPath, join(ROOT, "tests/system/games/leaky-game.mjs")];

/** The games listen on 127.0.0.1, so they can open the port too. */
async function occupy(port: number) {
  const socket = createSocket("udp4").bind(port, "127.0.0.3");
  onTestFinished(() => socket[Symbol.asyncDispose]());
  await once(socket, "listening");
  return socket;
}

describe.runIf(process.platform === "linux")("on a range of four ports", () => {
  const cluster = useCluster("--no-quick-start", "--game-ports", `${FIRST}-${FIRST + 3}`, ...sdkPorts);
  const removeLater = (what: string) =>
    onTestFinished(async () => {
      await cluster.stadion(`delete ${what}`);
      await eventually(async () => expect(await cluster.gameServers()).toEqual([]));
    });
  const taken = (port: number) => `Another program had UDP port ${port} when the game started`;

  test("ports with a listener are assigned last, and then with a warning that outlasts the node agent", async () => {
    await occupy(FIRST);
    await using other = createServer().listen(FIRST + 1, "127.0.0.1");
    await once(other, "listening");
    await cluster.stadion("apply -f -", { input: fleet("first", { replicas: 2 }) });
    removeLater("fleet first second");
    const ports = (await cluster.servers("first", 2)).map(({ status }) => status?.ports?.[0]?.port);
    expect(ports.toSorted()).toEqual([FIRST + 2, FIRST + 3]);

    const { code, err } = await cluster.tryStadion(["run", "--name", "second", "--replicas", "2", "--", ...GAME]);
    expect([code, err.match(/Another program had.*?started/g)]).toEqual([0, [taken(FIRST)]]);
    expect(await cluster.stadion("why second")).toContain(taken(FIRST));
    killAll([cluster.part("node-agent")]);
    await eventually(async () => expect(await cluster.stadion("status")).toContain(taken(FIRST)));
  });

  test("a Static port that is taken keeps its number, and gets a warning", async () => {
    await occupy(FIRST + 9);
    const spec = { ...gameSpec(), ports: [{ portPolicy: "Static", hostPort: FIRST + 9, containerPort: 7654 }] };
    const server = { apiVersion: "agones.dev/v1", kind: "GameServer", metadata: { name: "fixed" }, spec };
    await cluster.stadion("apply -f -", { input: JSON.stringify(server) });
    removeLater("gameserver fixed");
    await cluster.server("fixed");
    expect(await cluster.stadion("status")).toContain(`GameServer default/fixed: ${taken(FIRST + 9)}`);
  });

  test("status names the taken port of a fleet whose games exit", async () => {
    await occupy(FIRST + 9);
    const ports = [{ portPolicy: "Static", hostPort: FIRST + 9, containerPort: 7654 }];
    const containers = [{ name: "game", image: IMAGE, command: ["/bin/false"] }];
    const manifest = JSON.parse(fleet("failing"));
    manifest.spec.template.spec = { ports, template: { spec: { containers } } };
    await cluster.stadion("apply -f -", { input: JSON.stringify(manifest) });
    removeLater("fleet failing");
    await eventually(async () =>
      expect(await cluster.stadion("status")).toContain(`Fleet default/failing: ${taken(FIRST + 9)}`),
    );
  });

  test("each run of a reused server is judged by itself", { tags: "full" }, async () => {
    await cluster.stadion(["run", "--reuse", "--name", "arena", "--", ...GAME]);
    removeLater("fleet arena");
    const [server] = await cluster.servers("arena", 1);
    const [name, port] = [server?.metadata.name ?? "", server?.status?.ports?.[0]?.port ?? 0];
    const nextRun = async () => {
      const run = runOf(await cluster.server(name));
      await cluster.stadion("allocate arena");
      await askUdp({ address: "127.0.0.1", port }, "exit");
      await eventually(async () => expect(runOf(await cluster.server(name))).toBe(run + 1));
      return cluster.stadion("status");
    };
    expect(await nextRun()).not.toContain("Another program");
    const socket = await occupy(port);
    expect(await nextRun()).toContain(taken(port));
    socket.close();
    expect(await nextRun()).not.toContain("Another program");
  });

  test("a game on another address than the node's is Ready, with a warning", { tags: "full" }, async () => {
    const run = (address: string) =>
      cluster.tryStadion(["run", "--name", "hidden", "--env", `LISTEN_ADDRESS=${address}`, "--", ...GAME]);
    const warning = /Players are sent to 127.0.0.1, but the UDP port "default" listens only on 127.0.1.1/;
    expect(await run("127.0.1.1")).toMatchObject({ code: 0, err: expect.stringMatching(warning) });
    removeLater("fleet hidden");
    expect(await cluster.stadion("status")).toMatch(warning);
    await eventually(async () => expect(await cluster.stadion("get events")).toContain("PortNotReachable"));
    expect((await run("127.0.0.2")).err).not.toContain("Players are sent");
  });

  test("a game that refuses IPv4 is Ready, with a warning", { tags: "full" }, async () => {
    const game = 'dgram.createSocket({ type: "udp6", ipv6Only: true }).bind(Number(process.env.PORT))';
    await cluster.stadion(["run", "--name", "six", "--ready-on-port", "--", process.execPath, "--eval", game]);
    removeLater("fleet six");
    const [server] = await cluster.servers("six", 1);
    const warning = /^Warning: .*listens only on IPv6/m;
    await eventually(async () => expect(await cluster.stadion(`why ${server?.metadata.name}`)).toMatch(warning));
    for (const command of ["status", "why six"])
      expect((await cluster.stadion(command)).match(/listens only on IPv6/g)).toHaveLength(1);
  });
});
