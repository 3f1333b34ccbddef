/**
 * Which processes belong to a game, and what is known about them.
 *
 * @module-tag linux
 */
import childProcess, { spawn } from "node:child_process";
import { once } from "node:events";
import { describe, expect, onTestFinished, test } from "vitest";
import { replaceMembers } from "#tests/fault-simulation/globals.ts";
import { type Member, reads, signalsGroup } from "./decide-roles.ts";
import { isGone, listenersAmong, membersOf } from "./process-tree.ts";
import { PORT, startContainer } from "./testing/fake-container.ts";
import type { FakeProcess } from "./testing/fake-machine.ts";
import { pretendPlatform } from "./testing/fake-proc.ts";

const namesOf = (members: readonly Member[]) => members.map(({ name }) => name);

test("the real /proc shows what the fake one does", async () => {
  const script = "trap : TERM; trap '' HUP; echo ready; read line";
  const child = spawn("/bin/sh", ["-c", script], { stdio: ["pipe", "pipe", "ignore"] });
  onTestFinished(() => void child.kill("SIGKILL"));
  await once(child.stdout, "data");
  const members = await membersOf({ first: () => child.pid, exitCode: () => undefined, others: async () => [] });
  expect(members).toMatchObject([{ pid: child.pid, parent: process.pid, name: "sh" }]);
  const [shell] = members as [Member];
  expect(shell.script).toContain(script);
  const signals = ["SIGHUP", "SIGTERM", "SIGUSR1"] as const;
  expect([signals.filter(shell.catches), signals.filter(shell.ignores)]).toEqual([["SIGTERM"], ["SIGHUP"]]);
  expect(shell.files).toHaveProperty("0");
  expect(isGone(shell)).toBe(false);
  child.kill("SIGKILL");
  await once(child, "exit");
  expect(isGone(shell)).toBe(true);
});

describe("the members of a game", () => {
  test("are its daemons and all their descendants, oldest first, even after process IDs have wrapped", async () => {
    const { machine, tree } = await startContainer("(./helper &)\n./game");
    machine.nextId -= 1000;
    const child = machine.find("helper").fork(["child"]);
    child.env = {};
    await machine.clock.advance(100);
    machine.nextId -= 1000;
    child.fork(["grandchild"]);
    machine.supervisor.fork(["stranger"]);
    expect(namesOf(await membersOf(tree))).toEqual(["bash", "helper", "game", "child", "grandchild"]);
    const newestFirst = { ...tree, others: async () => (await tree.others()).toReversed() };
    for (const name of ["twin", "second twin"]) machine.find("game").fork([name]);
    expect(namesOf(await membersOf(newestFirst)).join()).toBe("bash,helper,game,child,grandchild,twin,second twin");
  });

  test("include a known orphan, but neither a zombie nor the next owner of a process ID", async () => {
    const { machine, command, tree } = await startContainer("./helper &\n./game");
    const [helper, game] = [machine.find("helper"), machine.find("game")];
    game.fork(["orphan"]).env = {};
    const known = await membersOf(tree);
    helper.exit(0);
    machine.processes.splice(machine.processes.indexOf(helper), 1);
    machine.nextId = helper.pid;
    machine.supervisor.fork(["stranger"]);
    command.signal("SIGSTOP");
    game.exit(0);
    expect(namesOf(await membersOf({ ...tree, others: async () => [game.pid] }, known))).toEqual(["bash", "orphan"]);
  });

  test("listen on a port only if they hold one of its sockets", async () => {
    const { machine, tree } = await startContainer("./helper &\n./shard --port=17000 &\n./game");
    machine.find("helper").listen("TCP/7000");
    const all = await membersOf(tree);
    expect(namesOf(await listenersAmong(all, PORT))).toEqual(["helper", "game"]);
    expect(await listenersAmong(all, undefined)).toEqual([]);
  });

  test("read a pipe unless it is their own output", async () => {
    const { machine, tree } = await startContainer("./helper 2>fifo | ./game | tee log <fifo");
    machine.find("game").pipeTo(machine.find("tee"), 2, 7);
    const [, helper, game, tee] = (await membersOf(tree)) as [Member, Member, Member, Member];
    const errors = machine.find("game").files.get(2)?.link;
    expect([helper, game, tee].map((each) => reads(each, helper.output))).toEqual([false, true, false]);
    expect([helper, game, tee].map((each) => reads(each, errors))).toEqual([false, false, true]);
    expect(reads(tee, "fifo")).toBe(false);
    expect(tee.inputPipes).toEqual(["fifo", errors]);
    expect(game.inputPipes).toEqual([helper.output]);
  });
});

describe("a command", () => {
  async function describeCommand(argv: string[], change?: (command: FakeProcess) => void) {
    const { command, tree } = await startContainer("exec ./helper");
    command.argv = argv;
    change?.(command);
    return (await membersOf(tree))[0] as Member;
  }
  const withScript = (descriptor: number, text: string) => (command: FakeProcess) =>
    command.files.set(descriptor, { link: "/game/start", text });

  test.for([
    ["/bin/bash", 255],
    ["dash", 10],
    ["-sh", 10],
  ] as const)("of %s has its script without comments", async ([shell, descriptor]) => {
    const { script } = await describeCommand([shell, "start"], withScript(descriptor, "#!/bin/sh\n  # wait\necho $#"));
    expect(script).toBe("\n\necho $#");
  });

  test("has a script of at most 256 KiB", async () => {
    const sizeOf = async (size: number) =>
      (await describeCommand(["sh", "start"], withScript(10, ":".repeat(size)))).script?.length;
    expect([await sizeOf(256 * 1024), await sizeOf(256 * 1024 + 1)]).toEqual([256 * 1024, undefined]);
  });

  test("has an inline script only after -c", async () => {
    expect(await describeCommand(["/bin/busybox", "ash", "-ecu", "./game"])).toMatchObject({
      name: "ash",
      script: expect.stringContaining("\n./game"),
    });
    for (const argv of [
      ["bash", "--norc", "start"],
      ["python", "-c", "wait"],
      ["ssh", "-c", "x"],
      ["shard", "-c", "x"],
    ])
      expect((await describeCommand(argv)).script, argv[0]).toBeUndefined();
  });

  test("may await a signal only if it sleeps in a signal call, or that is hidden", async () => {
    for (const [wchan, expected] of Object.entries({ do_sigtimedwait: true, 0: true, do_wait: false, wait_0: false }))
      expect((await describeCommand(["game"], (each) => Object.assign(each, { wchan }))).mayAwait("SIGTERM")).toBe(
        expected,
      );
  });

  test.for([
    ["tini", { TINI_KILL_PROCESS_GROUP: "1" }, true],
    ["tini", { NO_TINI_KILL_PROCESS_GROUP: "1" }, false],
    ["dumb-init", { DUMB_INIT_SETSID: "0" }, false],
    ["dumb-init", { DUMB_INIT_SETSID: "1" }, true],
  ] as const)("such as %s takes its mode from %j", async ([name, env, isGroup]) => {
    expect(signalsGroup(await describeCommand([name, "./game"], (each) => Object.assign(each, { env })))).toBe(isGroup);
  });
});

test("without /proc, ps and pgrep show the processes, and handlers are guessed", async () => {
  const { machine, command, tree } = await startContainer("./game | tee log");
  command.argv = ["sh", "-c", "./game | tee log"];
  for (const argv of [
    ["sh", "-c", "trap stop TERM"],
    ["sh", "/unreadable"],
  ])
    command.fork(argv);
  const spawnSync = (program: string, args: string[]) => {
    const found = machine.running().find(({ pid }) => `${pid}` === args.at(-1));
    const children = found?.children().map(({ pid }) => `${pid}\n`);
    return {
      stdout: program.endsWith("pgrep") ? children?.join("") : ` ${found?.parent?.pid} ${found?.argv.join(" ")}\n`,
    };
  };
  onTestFinished(replaceMembers(childProcess, { spawnSync }));
  pretendPlatform("darwin");
  // The query loads the module again, for that platform.
  const portable = await import(`./process-tree.ts?${process.platform}`);
  const all: Member[] = await portable.membersOf({ ...tree, others: async () => [command.pid - 1] });
  expect(all.map(({ name, parent, catches }) => [name, parent === command.pid, catches("SIGTERM")])).toEqual([
    ["sh", false, false],
    ["game", true, true],
    ["tee", true, false],
    ["sh", true, true],
    ["sh", true, true],
  ]);
  expect(all.every((each) => each.mayAwait("SIGTERM") && !each.ignores("SIGTERM"))).toBe(true);
  machine.find("tee").exit(0);
  expect(namesOf(all.filter(portable.isGone))).toEqual(["tee"]);
});

describe("under Wine", () => {
  const SERVICES = ["wineserver64", "C:\\windows\\system32\\services.exe"];
  const OWN = ["bash", "C:\\windows\\system32\\start.exe", "C:\\windows\\system32\\cmd.exe", "Z:\\game\\Server.EXE"];

  async function membersBeside(name: string, prefix: string | undefined) {
    const { machine, command, tree } = await startContainer("exec ./helper");
    command.argv = ["bash"];
    command.env.WINEPREFIX = "/wine";
    for (const each of [...OWN.slice(1), ...SERVICES]) command.fork([each]);
    if (prefix) machine.supervisor.fork([name]).env.WINEPREFIX = prefix;
    return namesOf(await membersOf(tree));
  }

  test("services that another server's game uses are left running", async () => {
    expect(await membersBeside("Z:\\other\\server.exe", "/wine")).toEqual(OWN);
  });

  test.for([
    ["nothing", undefined],
    ["Z:\\other\\server.exe", "/another-prefix"],
    ["C:\\windows\\explorer.exe", "/wine"],
    ["server.exe.sh", "/wine"],
  ] as const)("services belong to the game beside %s in %s", async ([name, prefix]) => {
    expect(await membersBeside(name, prefix)).toEqual([...OWN, ...SERVICES]);
  });
});
