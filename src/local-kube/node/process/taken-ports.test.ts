import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { SocketTable } from "#runtime/socket-table.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { findTakenPorts, portsToOpen } from "./taken-ports.ts";

const line = (address: string, port: number, state: string) =>
  `   0: ${address}:${port.toString(16)} 00000000:0000 ${state} 00000000:00000000 00:00000000 00000000     0        0 4711\n`;

function setUp() {
  const [folder, clock] = [mkdtempSync(join(tmpdir(), "net-")), new FakeClock()];
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const table = new SocketTable(clock, folder);
  return {
    clock,
    write: (name: string, text: string) => writeFileSync(join(folder, name), text),
    taken: (...ports: string[]) => findTakenPorts(table, ports, undefined),
  };
}

test("finds listeners of both protocols and families, and no TCP connection", async () => {
  const { write, taken } = setUp();
  write("tcp", line("0100007F", 7000, "0A").repeat(500) + line("0100007F", 7001, "0A") + line("0100007F", 7002, "06"));
  write("udp6", line("0".repeat(32), 7003, "07"));
  expect(await taken("UDP/7000", "TCP/7001", "TCP/7002", "UDP/7003")).toEqual(["TCP/7001", "UDP/7003"]);
});

test("finds nothing on a system without socket tables", async () => {
  expect(await setUp().taken("UDP/7000")).toEqual([]);
});

test("shares a read for a moment, but never blames a socket that has closed since", async () => {
  const { clock, write, taken } = setUp();
  write("udp", line("00000000", 7000, "07"));
  await taken("UDP/7001");
  write("udp", line("00000000", 7001, "07"));
  expect(await taken("UDP/7001")).toEqual([]);
  expect(await taken("UDP/7000")).toEqual([]);
  write("udp", line("00000000", 7002, "07"));
  await clock.advance(1000);
  expect(await taken("UDP/7002")).toEqual(["UDP/7002"]);
});

test("a port without a host port counts only if the game is told to listen on it", () => {
  const ports = [
    { containerPort: 7654, hostPort: 7000, protocol: "UDP" as const },
    { containerPort: 8080 },
    { containerPort: 9090 },
  ];
  expect(portsToOpen({ name: "game", ports }, { STADION_PORT_WEB: "8080", METRICS: "9090" })).toEqual([
    "UDP/7000",
    "TCP/8080",
  ]);
});
