/**
 * WASI preview 1 without arguments, environment, files or network. Input is empty, and output is discarded.
 * `node:wasi` is no sandbox: it hands a module real file descriptors, and lets it signal the process.
 */
import { randomFillSync } from "node:crypto";
import { PluginError } from "./extism-host.ts";

export const WASI_MODULE = "wasi_snapshot_preview1";

/** Unwinds a module that has called `proc_exit`. */
export class ModuleExit extends PluginError {
  readonly exitCode: number;

  constructor(exitCode: number) {
    super(`the module exited with the code ${exitCode}`);
    this.exitCode = exitCode;
  }
}

const ERRNO = { success: 0, badDescriptor: 8, invalid: 28, notImplemented: 52 };
const STANDARD_STREAMS = 3;
const CHARACTER_DEVICE = 2;
const REAL_TIME_CLOCK = 0;
const CLOCK_EVENT = 0;
/** The sizes of WASI's structures, in bytes. */
const SIZE = { fdstat: 24, iovec: 8, subscription: 48, event: 32 };

/** Returns an errno, or nothing for success. */
type Call = (...parameters: never[]) => unknown;

const nanosecondsOf = (clock: number): bigint =>
  clock === REAL_TIME_CLOCK ? BigInt(Date.now()) * 1_000_000n : process.hrtime.bigint();

/** The functions with these names. `memory` returns the module's current memory. */
export function wasiImports(names: readonly string[], memory: () => ArrayBuffer): Record<string, Call> {
  const view = (): DataView => new DataView(memory());
  const set32 = (at: number, value: number): void => view().setUint32(at, value, true);
  const empty = (count: number, bytes: number): void => {
    set32(count, 0);
    set32(bytes, 0);
  };
  const calls: Readonly<Record<string, Call>> = {
    args_sizes_get: empty,
    args_get: () => {},
    environ_sizes_get: empty,
    environ_get: () => {},
    sched_yield: () => {},
    clock_res_get: (_clock: number, at: number) => view().setBigUint64(at, 1_000_000n, true),
    clock_time_get: (clock: number, _precision: bigint, at: number) =>
      view().setBigUint64(at, nanosecondsOf(clock), true),
    random_get: (at: number, length: number) => void randomFillSync(new Uint8Array(memory(), at, length)),
    poll_oneoff: (subscriptions: number, events: number, count: number, at: number) =>
      count > 0 ? set32(at, poll(view(), subscriptions, events, count)) : ERRNO.invalid,
    proc_exit: (code: number) => {
      throw new ModuleExit(code);
    },
    fd_prestat_get: () => ERRNO.badDescriptor,
    fd_fdstat_get: (_descriptor: number, at: number) =>
      void new Uint8Array(memory(), at, SIZE.fdstat).fill(0).set([CHARACTER_DEVICE]),
    fd_fdstat_set_flags: () => {},
    fd_close: () => {},
    fd_read: (_descriptor: number, _buffers: number, _count: number, at: number) => set32(at, 0),
    fd_write: (_descriptor: number, buffers: number, count: number, at: number) => {
      let bytes = 0;
      for (let each = 0; each < count; each++) bytes += view().getUint32(buffers + each * SIZE.iovec + 4, true);
      set32(at, bytes);
    },
  };
  const importOf =
    (name: string): Call =>
    (...parameters) => {
      if (name.startsWith("fd_") && Number(parameters[0]) >>> 0 >= STANDARD_STREAMS) return ERRNO.badDescriptor;
      return Object.hasOwn(calls, name) ? (calls[name]?.(...parameters) ?? ERRNO.success) : ERRNO.notImplemented;
    };
  return Object.fromEntries(names.map((name) => [name, importOf(name)]));
}

/** Sleeps until the earliest subscription is due, and writes its event. Streams are always ready. Returns the number of events. */
function poll(view: DataView, subscriptions: number, events: number, count: number): number {
  const waitNsOf = (at: number): bigint => {
    if (view.getUint8(at + 8) !== CLOCK_EVENT) return 0n;
    const isAbsolute = view.getUint16(at + 40, true) & 1;
    return view.getBigUint64(at + 24, true) - (isAbsolute ? nanosecondsOf(view.getUint32(at + 16, true)) : 0n);
  };
  let first = subscriptions;
  for (let at = first; at < subscriptions + count * SIZE.subscription; at += SIZE.subscription)
    if (waitNsOf(at) < waitNsOf(first)) first = at;
  // Ending the thread interrupts this wait.
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, Number(waitNsOf(first)) / 1e6);
  const [userData, type] = [view.getBigUint64(first, true), view.getUint8(first + 8)];
  new Uint8Array(view.buffer, events, SIZE.event).fill(0);
  view.setBigUint64(events, userData, true);
  view.setUint8(events + 10, type);
  return 1;
}
