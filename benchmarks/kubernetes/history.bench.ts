/**
 * What a full history of matches costs a real API server. The keeper runs in this process, and gets eight ends a second.
 *
 * - `history-api-server-cpu`: CPU time for each end, beyond that of an idle period. `--runs` such pairs alternate. Compare it with
 *   `match-api-server-cpu` of `launch-day`.
 * - `history-api-server-heap`: the growth of the live heap after the history is full and has been rewritten. The target is 25 MB, because
 *   Go lets a heap grow to twice that.
 * - `history-list`: the time to read all of it.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { DEFAULT_HISTORY_LIMIT } from "#api/endings/history-limits.ts";
import { HistoryKeeper } from "#controllers/endings/history-keeper.ts";
import { createControllerInformers } from "#controllers/informers.ts";
import { readHistory } from "#diagnosis/ends/match-history.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { Installation } from "#tests/kubernetes/rig/installation.ts";
import { inFolder, processorMs, ROOT } from "../cluster.ts";
import { type Benchmark, median } from "../figure.ts";
import { fillHistory, storedEnd } from "../fleets/stored-ends.ts";
import { liveHeapMb } from "./api-server-profile.ts";
import { atRate } from "./callers.ts";

const ENDS_PER_SECOND = 8;
const SECONDS = 30;

export const benchmark: Benchmark = (report, { runs = 3 }) =>
  inFolder(async (folder) => {
    await using installation = await Installation.open(ROOT, folder);
    const { client, controlPlane } = installation;
    await readHistory(client, "default");
    const emptyMb = await liveHeapMb(controlPlane.kubeconfig);
    await fillHistory(client, DEFAULT_HISTORY_LIMIT);

    const informers = createControllerInformers(client, { clock, log });
    const keeper = new HistoryKeeper({ client, informers, clock, log, limit: DEFAULT_HISTORY_LIMIT });
    const stop = new AbortController();
    const running = keeper.run(stop.signal);
    const cpuMsOf = async (work: () => Promise<unknown>): Promise<number> => {
      const before = processorMs(controlPlane.apiServer.pid);
      await work();
      return processorMs(controlPlane.apiServer.pid) - before;
    };
    await sleep(5000);
    const costs: number[] = [];
    for (let run = 0; run < runs; run++) {
      const idleMs = await cpuMsOf(() => sleep(SECONDS * 1000));
      const busyMs = await cpuMsOf(() =>
        atRate(ENDS_PER_SECOND, SECONDS, async () => keeper.add("default", storedEnd())),
      );
      report(`${idleMs} ms idle, ${busyMs} ms with ${ENDS_PER_SECOND * SECONDS} ends`);
      costs.push((busyMs - idleMs) / (ENDS_PER_SECOND * SECONDS));
      await sleep(3000);
    }
    stop.abort();
    await running;
    const started = performance.now();
    await readHistory(client, "default");
    const listMs = performance.now() - started;
    const heapMb = (await liveHeapMb(controlPlane.kubeconfig)) - emptyMb;
    return [
      { name: "history-api-server-cpu", value: median(costs), unit: "ms", against: 0, target: null },
      { name: "history-api-server-heap", value: heapMb, unit: "MB", against: 25, target: 1 },
      { name: "history-list", value: listMs, unit: "ms", against: 0, target: null },
    ];
  });
