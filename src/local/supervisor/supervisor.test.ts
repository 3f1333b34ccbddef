/** @module-tag extra */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, onTestFinished, test } from "vitest";
import { statusError } from "#api/meta/status.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import type { AgentIdentity } from "../agent.ts";
import type { ClusterEvent } from "../events.ts";
import { AgentHandover } from "../upgrade/agent-handover.ts";
import { Supervisor, type SupervisorOptions } from "./supervisor.ts";

/** The events in order. The scripts append to it too. */
let events: string;
let home: string;
let clock: FakeClock;
let reported: (ClusterEvent | string)[];
let ports: number[];
let agent: { identity: AgentIdentity | undefined; silent?: boolean; hasNewMatch?: boolean };
beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), "stadion-supervisor-"));
  events = join(home, "events");
  mkdirSync(join(home, "logs"));
  clock = new FakeClock();
  [reported, ports] = [[], []];
  agent = { identity: undefined };
});
afterEach(() => {
  // A script may still be starting. Once its folder has moved, it has either logged its PID or will exit by itself.
  const closed = `${home}-closed`;
  renameSync(home, closed);
  events = join(closed, "events");
  for (const pid of happened().flatMap((event) => /^\S+ (\d+) starts$/.exec(event)?.[1] ?? [])) {
    try {
      process.kill(Number(pid), "SIGKILL");
    } catch {
      // Already exited, as expected.
    }
  }
  rmSync(closed, { recursive: true, force: true });
});

const happened = (): readonly string[] =>
  existsSync(events) ? readFileSync(events, "utf8").trimEnd().split("\n") : [];
/** The events without process IDs. */
const eventNames = () => happened().map((event) => event.replace(/ \d+/, ""));
const isAlive = (name: string): boolean => {
  const pid = happened()
    .findLast((event) => event.startsWith(`${name} `) && event.endsWith("starts"))
    ?.split(" ")[1];
  try {
    return process.kill(Number(pid), 0);
  } catch {
    return false;
  }
};

/** A component that logs its start and its graceful stop, and runs `work` in between. */
function script(name: string, work: string): string {
  const file = join(home, `${name}.mjs`);
  writeFileSync(
    file,
    `import { appendFileSync, existsSync } from "node:fs";
    const tell = (what) => appendFileSync(${JSON.stringify(events)}, "${name} " + what + "\\n");
    process.on("SIGTERM", () => { tell("ends"); process.exit(0); });
    tell(process.pid + " starts");
    if (!existsSync(${JSON.stringify(home)})) process.exit(1);
    setInterval(() => {}, 1000);
    ${work}`,
  );
  return file;
}

/** Above Linux's maximum PID, so an agent with this PID counts as exited once it stops responding. */
const GONE = 4_194_305;
const AGENT: AgentIdentity = { pid: GONE, version: "1", build: "1-0", settings: [], ready: true };

const SEND_READY = `process.send({ type: "ready", address: "https://127.0.0.1:4321" });`;

function supervise(controlPlane: string, options: Partial<SupervisorOptions> = {}): Supervisor {
  const [first, second] = [script("control-plane", controlPlane), script("node-agent", "")];
  const record = (event: string) => writeFileSync(events, `${event}\n`, { flag: "a" });
  return new Supervisor({
    folder: { logs: join(home, "logs"), release: () => record("lock released") },
    controlPlane: (port) => {
      ports.push(port);
      return [first];
    },
    apiPort: 0,
    nodeAgent: [second],
    agent: {
      identity: async () => {
        if (agent.silent) throw Object.assign(new Error("no answer"), { code: "AgentSilent" });
        return agent.identity;
      },
      containers: async () => [],
      matches: async () => [],
      endedPods: async () => [],
      usage: () => Promise.reject(new Error("no sample")),
      stop: async (keep, { upgrade } = {}) => {
        if (upgrade && agent.hasNewMatch) throw statusError("Conflict", "a game has just begun a match");
        record(`agent told to stop, keeping ${keep}`);
        agent.identity = undefined;
      },
    },
    handover: new AgentHandover({ dataDir: home, node: () => ({}), connect: () => expect.unreachable() }),
    version: "1",
    agentBuild: "1-0",
    onRestarted: (address) => reported.push(`serves again at ${address}`),
    env: { PATH: process.env.PATH },
    onEvent: (event) => reported.push(event),
    clock,
    ...options,
  });
}
const never = () => new AbortController().signal;
/** No second Ctrl-C. */
const noSecondInterrupt = never();

test("starts both components, reports the address, and stops the control plane before the node agent", {
  tags: "main",
}, async () => {
  const supervisor = supervise(SEND_READY);
  expect(await supervisor.start(never())).toBe("https://127.0.0.1:4321");
  await expect.poll(() => eventNames().toSorted()).toEqual(["control-plane starts", "node-agent starts"]);
  agent.identity = AGENT;
  await supervisor.stop(false, noSecondInterrupt);
  expect(eventNames().slice(2)).toEqual([
    "control-plane ends",
    "agent told to stop, keeping none",
    "node-agent ends",
    "lock released",
  ]);
});

test("reports a warning from the control plane", { tags: "main" }, async () => {
  const supervisor = supervise(`process.send({ type: "warning", message: "careful" }); ${SEND_READY}`);
  await supervisor.start(never());
  expect(reported).toEqual([{ type: "warning", message: "careful" }]);
  await expect.poll(() => eventNames()).toContain("node-agent starts");
  await supervisor.stop(true, noSecondInterrupt);
});

test("with keep, the agent and its game servers keep running", async () => {
  const supervisor = supervise(SEND_READY);
  await supervisor.start(never());
  await expect.poll(() => eventNames()).toContain("node-agent starts");
  await supervisor.stop(true, noSecondInterrupt);
  expect(eventNames().slice(2)).toEqual(["control-plane ends", "lock released"]);
  expect(isAlive("node-agent")).toBe(true);
  expect(isAlive("control-plane")).toBe(false);
});

test("restarts a crashed control plane on the same port, and reports the error from its log", async () => {
  const logLine = JSON.stringify(
    JSON.stringify({ severity: "fatal", message: "the end", error: { message: "no room" } }),
  );
  const supervisor = supervise(`console.log(${logLine}); ${SEND_READY}`);
  await supervisor.start(never());
  process.kill(
    Number(
      happened()
        .find((event) => event.startsWith("control-plane"))
        ?.split(" ")[1],
    ),
    "SIGABRT",
  );
  await expect.poll(() => reported.length).toBeGreaterThan(0);
  expect(reported).toEqual([
    {
      type: "restarting",
      component: "control-plane",
      exit: "signal SIGABRT",
      delayMs: 100,
      logFile: `${home}/logs/control-plane.log`,
      reason: ["the end: no room"],
    },
  ]);
  await clock.advance(100);
  await expect.poll(() => eventNames().filter((event) => event === "control-plane starts")).toHaveLength(2);
  await expect.poll(() => reported.at(-1)).toBe("serves again at https://127.0.0.1:4321");
  expect(ports).toEqual([0, 4321]);
  agent.identity = AGENT;
  await supervisor.stop(false, noSecondInterrupt);
});

test("quotes no log lines for a component that was killed", async () => {
  const logLine = JSON.stringify(JSON.stringify({ severity: "error", message: "no matter" }));
  const supervisor = supervise(`console.log(${logLine}); process.kill(process.pid, "SIGKILL");`);
  void supervisor.start(never());
  await expect.poll(() => reported.length).toBeGreaterThan(0);
  expect(reported).toMatchObject([{ type: "restarting", reason: [] }]);
  await supervisor.stop(true, noSecondInterrupt);
});

test("a control plane that refuses to serve fails the start with its message, and is not restarted", async () => {
  const supervisor = supervise(
    `process.send({ type: "refused", message: "the folder is newer" }, () => process.exit(78));`,
  );
  await expect(supervisor.start(never())).rejects.toMatchObject({ code: "Usage", message: "the folder is newer" });
  await clock.advance(60_000);
  expect(eventNames().filter((event) => event === "control-plane starts")).toHaveLength(1);
  expect(isAlive("node-agent")).toBe(false);
  expect(eventNames().at(-1)).toBe("lock released");
  expect(eventNames().join()).not.toContain("told to stop");
});

test("a control plane that has served before is restarted even after it refuses to serve", async () => {
  const supervisor = supervise(`
    const { readFileSync } = await import("node:fs");
    const starts = readFileSync(${JSON.stringify(events)}, "utf8").match(/^control-plane .*starts$/gm).length;
    if (starts === 2) process.send({ type: "refused", message: "the port is in use" }, () => process.exit(78));
    else ${SEND_READY}`);
  await supervisor.start(never());
  const starts = () => happened().filter((event) => /^control-plane .*starts$/.test(event));
  process.kill(Number(starts()[0]?.split(" ")[1]), "SIGKILL");
  await expect.poll(() => reported.length).toBe(1);
  await clock.advance(1_000);
  await expect.poll(() => reported.length).toBe(2);
  expect(reported[1]).toMatchObject({ type: "restarting", component: "control-plane", exit: "exit code 78" });
  await clock.advance(10_000);
  await expect.poll(() => starts().length).toBe(3);
  expect(isAlive("control-plane")).toBe(true);
  await supervisor.stop(true, noSecondInterrupt);
});

test("start returns undefined when it is interrupted before the address is known", async () => {
  const interrupt = new AbortController();
  const supervisor = supervise("");
  const starting = supervisor.start(interrupt.signal);
  await expect.poll(() => eventNames()).toContain("node-agent starts");
  interrupt.abort();
  expect(await starting).toBeUndefined();
  await supervisor.stop(false, noSecondInterrupt);
  expect(isAlive("control-plane") || isAlive("node-agent")).toBe(false);
});

test("adopts a running agent, and starts a new one once it has exited", async () => {
  agent.identity = AGENT;
  const supervisor = supervise(SEND_READY);
  await supervisor.start(never());
  expect(reported).toEqual([{ type: "agent-adopted", pid: GONE }]);
  await clock.advance(5_000);
  expect(eventNames()).toEqual(["control-plane starts"]);
  agent.identity = undefined;
  await clock.advance(1_000);
  expect(reported.at(-1)).toEqual({ type: "adopted-agent-exited" });
  await expect.poll(() => eventNames()).toContain("node-agent starts");
  agent.identity = AGENT;
  await supervisor.stop(false, noSecondInterrupt);
});

test("does not start a second agent while an adopted one is alive but unreachable", async () => {
  const living = { ...AGENT, pid: process.pid };
  agent.identity = living;
  const supervisor = supervise(SEND_READY);
  await supervisor.start(never());
  agent.identity = undefined;
  await clock.advance(10_000);
  expect(reported).toEqual([{ type: "agent-adopted", pid: process.pid }]);
  agent.identity = living;
  await supervisor.stop(true, noSecondInterrupt);
});

test.each([
  ["version", { version: "0.13.0" }],
  ["build", { build: "2-0" }],
  ["settings", { settings: ["--node-cpu=2"] }],
])("an agent with different %s is replaced and its game servers stay: %o", async (changed, difference) => {
  agent.identity = { ...AGENT, ...difference };
  const supervisor = supervise(SEND_READY);
  await supervisor.start(never());
  expect(reported[0]).toEqual({ type: "agent-replaced", pid: GONE, changed });
  await expect.poll(() => eventNames()).toContain("node-agent starts");
  expect(eventNames()).toContain("agent told to stop, keeping servers");
  agent.identity = AGENT;
  await supervisor.stop(false, noSecondInterrupt);
});

test.each(["0.1.0", "0.10.0", "0.12.0"])("a running agent of %s is refused, and left alone", async (version) => {
  agent.identity = { ...AGENT, version };
  await expect(supervise(SEND_READY).start(never())).rejects.toThrow(`must be 0.13.0 or later, but is ${version}`);
  expect(eventNames().filter((name) => !name.startsWith("control-plane"))).toEqual(["lock released"]);
});

test("keeps an outdated agent for as long as it refuses to stop", async () => {
  agent = { identity: { ...AGENT, version: "0" }, hasNewMatch: true };
  const nothing = async () => {};
  const [hasStreams, tryClose] = [async () => true, async () => true];
  const handover = { hasStreams, tryClose, postpone: nothing, finish: nothing, cancel: nothing };
  const supervisor = supervise(SEND_READY, { handover });
  await supervisor.start(never());
  await clock.advance(5000);
  expect(reported).toEqual([{ type: "agent-kept", pid: GONE, changed: "version" }]);
  agent.hasNewMatch = false;
  await clock.advance(5000);
  await expect.poll(() => eventNames()).toContain("node-agent starts");
  agent.identity = AGENT;
  await supervisor.stop(false, noSecondInterrupt);
});

test("waits for an unresponsive agent, reports that once, and adopts it when it responds", async () => {
  [agent.identity, agent.silent] = [AGENT, true];
  const supervisor = supervise(SEND_READY);
  const starting = supervisor.start(never());
  await expect.poll(() => reported).toHaveLength(1);
  expect(reported[0]).toEqual({ type: "agent-awaited" });
  await clock.advance(2_000);
  expect(eventNames()).not.toContain("node-agent starts");
  agent.silent = false;
  await clock.advance(500);
  expect(await starting).toBe("https://127.0.0.1:4321");
  expect(reported.slice(1)).toEqual([{ type: "agent-adopted", pid: GONE }]);
  await supervisor.stop(false, noSecondInterrupt);
});

test("Ctrl-C ends a start that waits for an unresponsive agent, and its game servers keep running", {
  tags: "main",
}, async () => {
  [agent.identity, agent.silent] = [AGENT, true];
  const supervisor = supervise("setInterval(() => {}, 1000);");
  const interrupted = new AbortController();
  const starting = supervisor.start(interrupted.signal);
  await expect.poll(() => reported).toHaveLength(1);
  interrupted.abort();
  expect(await starting).toBeUndefined();
  await supervisor.stop(false, noSecondInterrupt);
  expect(reported[1]).toEqual({ type: "agent-not-stopped" });
  expect(eventNames()).not.toContain("node-agent starts");
  expect(eventNames()).toContain("lock released");
});

test("restarts an agent that stays unresponsive, but not one that recovers", async () => {
  const hung = spawn(process.execPath, ["-e", "setInterval(() => {}, 1000)"], { stdio: "ignore" });
  onTestFinished(() => void hung.kill("SIGKILL"));
  const ended = once(hung, "exit");
  agent.identity = { ...AGENT, pid: hung.pid ?? 0 };
  const supervisor = supervise(SEND_READY);
  await supervisor.start(never());
  const pass = async (ms: number) => {
    for (let passed = 0; passed < ms; passed += 1_000) await clock.advance(1_000);
  };
  await pass(5_000);
  agent.silent = true;
  await pass(25_000);
  agent.silent = false;
  await pass(10_000);
  agent.silent = true;
  await pass(30_000);
  expect(reported).toEqual([{ type: "agent-adopted", pid: hung.pid }]);
  await pass(10_000);
  expect(await ended).toEqual([null, "SIGKILL"]);
  expect(reported[1]).toEqual({ type: "agent-killed", pid: hung.pid });
  [agent.identity, agent.silent] = [undefined, false];
  await pass(2_000);
  expect(reported.slice(2)).toEqual([{ type: "adopted-agent-exited" }]);
  await expect.poll(() => eventNames()).toContain("node-agent starts");
  agent.identity = AGENT;
  await supervisor.stop(false, noSecondInterrupt);
});

test("stop waits until the agent is ready before it stops the control plane and the game servers", async () => {
  const supervisor = supervise(SEND_READY);
  await supervisor.start(never());
  agent.identity = { ...AGENT, ready: false };
  const stopping = supervisor.stop(false, noSecondInterrupt);
  await clock.advance(2_000);
  expect(eventNames()).not.toContain("control-plane ends");
  agent.identity = AGENT;
  await clock.advance(50);
  await stopping;
  expect(eventNames()).toContain("agent told to stop, keeping none");
});

test("started() resolves once the control plane sends its started message", async () => {
  const supervisor = supervise(
    `${SEND_READY} setTimeout(() => { tell("reports"); process.send({ type: "started" }); }, 50);`,
  );
  await supervisor.start(never());
  await supervisor.started(never());
  expect(eventNames()).toContain("control-plane reports");
  await supervisor.stop(true, noSecondInterrupt);
});

test("started() resolves without waiting when its signal is aborted", async () => {
  const supervisor = supervise(SEND_READY);
  await supervisor.start(never());
  expect(await supervisor.started(AbortSignal.abort())).toBeUndefined();
  await supervisor.stop(true, noSecondInterrupt);
});
