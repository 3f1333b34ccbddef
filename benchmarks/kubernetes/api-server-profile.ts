/** CPU profiles of kube-apiserver, for `go tool pprof`. */
import { createWriteStream, mkdirSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { get } from "node:https";
import { dirname } from "node:path";
import { pipeline } from "node:stream/promises";
import { readKubeconfig } from "#tests/process-harness/api.ts";

/** A profile's length is fixed when it starts, so the work is covered by several. `go tool pprof` adds them up. */
const SECONDS = 2;

/** Profiles the API server while `work` runs, into the files `PREFIX-N.pprof`. */
export async function profileApiServer(kubeconfig: string, prefix: string, work: Promise<unknown>): Promise<void> {
  const { server, authority, token } = readKubeconfig(kubeconfig);
  const options = { ca: authority, headers: { authorization: `Bearer ${token}` } };
  let isWorking = true;
  void Promise.allSettled([work]).then(() => (isWorking = false));
  mkdirSync(dirname(prefix), { recursive: true });
  for (let index = 0; isWorking; index++) {
    const response = await new Promise<IncomingMessage>((resolve, reject) =>
      get(`${server}/debug/pprof/profile?seconds=${SECONDS}`, options, resolve).on("error", reject),
    );
    await pipeline(response, createWriteStream(`${prefix}-${index}.pprof`));
  }
}
