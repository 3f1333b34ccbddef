/**
 * Reads the memory that the kernel cannot reclaim from a process: anonymous and shared memory, in RAM or in swap.
 * Pages of mapped files are left out.
 */
import { readFile } from "node:fs/promises";
import { survivingThread } from "#runtime/proc-files.ts";
import { procFile } from "#supervision/process-tree.ts";

/** The value of a field such as `RssAnon:   148 kB`, in bytes. 0 if it is missing. */
function field(text: string, name: string): number {
  const at = text.indexOf(`\n${name}:`);
  return at < 0 ? 0 : Number.parseInt(text.slice(at + name.length + 2, at + name.length + 32), 10) * 1024;
}

/** An upper bound from the kernel's counters. It includes pages that other processes share, and those given back with MADV_FREE. */
export function countedBytes(pid: number): number {
  const own = procFile(pid, "status");
  const text = own.includes("\nRssAnon:") ? own : procFile(pid, `${survivingThread(pid) ?? "."}/status`);
  return field(text, "RssAnon") + field(text, "RssShmem") + field(text, "VmSwap");
}

export interface WalkedMemory {
  /** The process's own pages, and its part of each shared one. */
  readonly share: number;
  /** The process's anonymous pages, whoever shares them. */
  readonly anonymous: number;
}

/** The kernel visits each page for this. Undefined if the process has exited, or forbids it. */
export async function walkedBytes(pid: number): Promise<WalkedMemory | undefined> {
  const text = await readFile(`/proc/${pid}/${survivingThread(pid) ?? "."}/smaps_rollup`, "latin1").catch(() => "");
  if (!text.includes("\nPss_Anon:")) return undefined;
  const freed = field(text, "LazyFree");
  return {
    share: Math.max(0, field(text, "Pss_Anon") - freed) + field(text, "Pss_Shmem") + field(text, "SwapPss"),
    anonymous: field(text, "Anonymous") - freed,
  };
}
