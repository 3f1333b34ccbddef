/** Replaces `/proc`, `process.kill` and the uptime with those of a fake machine, until the test ends. */
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import os from "node:os";
import { onTestFinished } from "vitest";
import { type FakeMachine, type FakeProcess, isPipe, type OpenFile } from "./fake-machine.ts";

/** Far above any real descriptor of a test. */
const FIRST_DESCRIPTOR = 1_000_000;

const errors = new Map<string, Error>();

/** Errors are reused, because their stack traces would take most of a test's time. */
function fail(code: string): never {
  throw errors.getOrInsertComputed(code, () => Object.assign(new Error(code), { code }));
}

/** A process remains as a zombie while its parent is paused. */
const visible = ({ processes }: FakeMachine): FakeProcess[] =>
  processes.filter(({ exitCode, parent }) => exitCode === undefined || parent?.isPaused);

/** The fields of proc(5) that the product reads. */
function statOf(each: FakeProcess): string {
  const { pid, name, parent, group, terminalOwner, startTime, exitCode } = each;
  let [ignored, caught] = [0, 0];
  for (const [signal, handler] of each.handlers)
    if (handler === "ignore") ignored += 2 ** (os.constants.signals[signal] - 1);
    else caught += 2 ** (os.constants.signals[signal] - 1);
  const state = exitCode !== undefined ? "Z" : each.isPaused ? "T" : "S";
  const parentPid = parent && parent.exitCode === undefined ? parent.pid : 1;
  const family = `${parentPid} ${group} ${terminalOwner ?? group} ${terminalOwner ? 1 : 0}`;
  const signals = `${ignored} ${caught} 1`;
  return `${pid} (${name}) ${state} ${family} ${zeros(12)}1 0 ${startTime} ${zeros(10)}${signals} ${zeros(16)}${(exitCode ?? 0) << 8}`;
}

const zeros = (count: number): string => "0 ".repeat(count);

function socketTable(machine: FakeMachine, table: string): string {
  const lines = machine.running().flatMap(({ files }) =>
    [...files.values()].flatMap(({ link, port = "" }) => {
      const [protocol = "", number] = port.split("/");
      if (protocol.toLowerCase() !== table) return [];
      return `0: 00000000:${Number(number).toString(16)} 00000000:0000 0A 0:0 0:0 0 0 0 ${link.slice(8, -1)}`;
    }),
  );
  return ["sl local_address", ...lines].join("\n");
}

/** Returns a function that puts the originals back. */
function replace<T extends object>(target: T, members: Partial<Record<keyof T, unknown>>): () => void {
  const originals = Object.fromEntries(Object.keys(members).map((key) => [key, target[key as keyof T]]));
  Object.assign(target, members);
  return () => Object.assign(target, originals);
}

export function useFakeProc(machine: FakeMachine): void {
  const locate = (path: string): [FakeProcess, string] => {
    if (machine.readError) fail(machine.readError);
    const [, , pid, ...rest] = path.split("/");
    const found = visible(machine).find((each) => each.pid === Number(pid)) ?? fail("ENOENT");
    if (found.isForeign && (rest[0] === "fd" || rest[0] === "environ")) fail("EACCES");
    return [found, rest.join("/")];
  };
  const fileAt = (path: string): OpenFile => {
    const [{ files, exitCode }, name] = locate(path);
    return (exitCode === undefined && files.get(Number(name.slice("fd/".length)))) || fail("ENOENT");
  };
  const read = (path: string): string => {
    if (path.startsWith("/proc/net/")) return socketTable(machine, path.slice("/proc/net/".length));
    const [each, name] = locate(path);
    if (name === "stat") return statOf(each);
    if (name === "wchan") return each.wchan;
    if (each.exitCode !== undefined) return "";
    if (name === "cmdline") return each.argv.map((word) => `${word}\0`).join("");
    if (name === "environ")
      return Object.entries({ HOME: "/", ...each.env })
        .map(([key, value]) => `${key}=${value}\0`)
        .join("");
    // The second thread has started the children, as in Go or Java.
    if (name === `task/${each.pid}/children`) return "";
    if (name.endsWith("/children")) return each.children().reduce((text, { pid }) => `${text}${pid} `, "");
    return fileAt(path).text ?? fail("EINVAL");
  };
  const list = (path: string): string[] => {
    if (path === "/proc")
      return machine.readError ? fail(machine.readError) : visible(machine).map(({ pid }) => `${pid}`);
    const [{ pid, files, exitCode }, name] = locate(path);
    return (name === "task" ? [pid, 0] : exitCode === undefined ? [...files.keys()] : []).map(String);
  };
  const linkAt = (path: string): string => fileAt(path).link;
  const own = machine.supervisor.files;
  const isFake = (file: unknown): boolean =>
    typeof file === "number" ? file > FIRST_DESCRIPTOR : typeof file === "string" && /^\/proc(\/|$)/.test(file);
  const either =
    (real: (...args: never[]) => unknown, fake: (...args: never[]) => unknown) =>
    (...args: never[]): unknown =>
      (isFake(args[0]) ? fake : real)(...args);
  const { promises } = fs;
  let descriptors = FIRST_DESCRIPTOR;
  const restores = [
    replace(fs, {
      readFileSync: either(fs.readFileSync, read),
      readdirSync: either(fs.readdirSync, list),
      readlinkSync: either(fs.readlinkSync, linkAt),
      lstatSync: either(fs.lstatSync, (path: string) => ({ mode: fileAt(path).isWritten ? 0o300 : 0o500 })),
      statSync: either(fs.statSync, (path: string) => {
        const { link, text } = fileAt(path);
        return { isFIFO: () => isPipe(link), isFile: () => text !== undefined, size: text?.length ?? 0 };
      }),
      openSync: either(fs.openSync, (path: string, flags: number) => {
        // Such a read would block the supervisor for as long as the game is silent.
        if (!(flags & fs.constants.O_NONBLOCK)) machine.note("the supervisor blocks");
        own.set(++descriptors, { link: linkAt(path) });
        return descriptors;
      }),
      readSync: either(fs.readSync, (descriptor: number, buffer: Buffer) => {
        const link = own.get(descriptor)?.link ?? "";
        const text = machine.pipes.get(link) ?? "";
        machine.pipes.delete(link);
        return text || !machine.isOpen(link, true) ? buffer.write(text) : fail("EAGAIN");
      }),
      closeSync: either(fs.closeSync, (descriptor: number) => own.delete(descriptor)),
    }),
    replace(promises, {
      readFile: either(promises.readFile, async (path: string) => read(path)),
      readdir: either(promises.readdir, async (path: string) => list(path)),
      readlink: either(promises.readlink, async (path: string) => linkAt(path)),
    }),
    replace(os, { uptime: () => machine.uptimeMs() / 1000 }),
    replace(process, {
      kill: (pid: number, signal: NodeJS.Signals | 0) => {
        const target = visible(machine).find((each) => each.pid === pid) ?? fail("ESRCH");
        if (target.isForeign) fail("EPERM");
        if (signal === 0) return true;
        if (signal !== "SIGCONT" || target.isPaused) machine.note(`${signal.slice(3)} ${target.name}`);
        target.signal(signal);
        return true;
      },
    }),
  ];
  syncBuiltinESMExports();
  onTestFinished(() => {
    for (const restore of restores) restore();
    syncBuiltinESMExports();
  });
}

/** Until the test ends. */
export function pretendPlatform(value: NodeJS.Platform): void {
  const { platform } = process;
  Object.defineProperty(process, "platform", { value });
  onTestFinished(() => void Object.defineProperty(process, "platform", { value: platform }));
}
