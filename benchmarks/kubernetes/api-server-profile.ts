/** Profiles of kube-apiserver. */
import { createWriteStream, mkdirSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { get } from "node:https";
import { dirname } from "node:path";
import { text } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { readKubeconfig } from "#tests/process-harness/api.ts";

/** A profile's length is fixed when it starts, so the work is covered by several. `go tool pprof` adds them up. */
const SECONDS = 2;

function debug(kubeconfig: string, path: string): Promise<IncomingMessage> {
  const { server, authority, token } = readKubeconfig(kubeconfig);
  const options = { ca: authority, headers: { authorization: `Bearer ${token}` } };
  return new Promise((resolve, reject) => get(`${server}/debug/pprof/${path}`, options, resolve).on("error", reject));
}

/** The API server's heap after a garbage collection. */
export async function liveHeapMb(kubeconfig: string): Promise<number> {
  const profile = await text(await debug(kubeconfig, "heap?gc=1&debug=1"));
  return Number(/^# HeapAlloc = (\d+)$/m.exec(profile)?.[1]) / 1e6;
}

/** Profiles the API server while `work` runs, into the files `PREFIX-N.pprof`. */
export async function profileApiServer(kubeconfig: string, prefix: string, work: Promise<unknown>): Promise<void> {
  let isWorking = true;
  void Promise.allSettled([work]).then(() => (isWorking = false));
  mkdirSync(dirname(prefix), { recursive: true });
  for (let index = 0; isWorking; index++) {
    const response = await debug(kubeconfig, `profile?seconds=${SECONDS}`);
    await pipeline(response, createWriteStream(`${prefix}-${index}.pprof`));
  }
}
