/** Plays real matches on a cluster, from this machine. maintainers/adr/0029-a-check-plays-real-matches.md gives the reasons for its design. */
import { setMaxListeners } from "node:events";
import { messageOf } from "#runtime/describe-error.ts";
import { checkFleet } from "./check-fleet.ts";
import type { CheckOptions, Context } from "./context.ts";
import { Matches } from "./matches.ts";
import { NodeCheck } from "./nodes/check-nodes.ts";
import { readCluster } from "./nodes/read-cluster.ts";
import { OwnObjects } from "./own-objects.ts";
import type { CheckName } from "./reasons.ts";
import { describeFinding } from "./report-text.ts";
import { type Report, Results } from "./results.ts";

/** When the signal aborts, it cleans up and reports what it has seen. Rejects if it cannot read or delete at the start. */
export async function runCheck(options: CheckOptions): Promise<Report> {
  const { client, namespace, allowPrivate, service, reuse, launch, clock, signal, progress } = options;
  setMaxListeners(0, signal);
  const wanted = { address: !allowPrivate, "allocator-service": service, reuse, launch };
  const results = new Results({
    ...options,
    skipped: Object.entries(wanted).flatMap(([check, isWanted]) => (isWanted ? [] : (check as CheckName))),
    onFinding: (check, finding) => finding.result === "Failed" && progress(`  ${check}: ${describeFinding(finding)}`),
  });
  const objects = new OwnObjects(client, namespace, clock);
  const context: Context = { ...options, objects, results };
  await objects.assertRemovable();
  for (const name of await objects.removeLeftovers()) progress(`Removed ${name}, which an earlier check left behind`);

  let nodes: NodeCheck | undefined;
  const done = new AbortController();
  const watching = objects.run(done.signal);
  try {
    const matches = new Matches(context);
    nodes = new NodeCheck(context, matches, await readCluster(context));
    const placement = await nodes.run();
    if (placement) await checkFleet(context, matches, placement);
  } catch (error) {
    if (!signal.aborted) throw error;
  } finally {
    done.abort();
    nodes?.report();
    progress("Cleaning up");
    await objects.removeAll(options.timeoutMs).then(
      () => results.pass("cleanup"),
      (error: unknown) => results.fail("cleanup", { reason: "NotRemoved", cause: messageOf(error) }),
    );
    await watching;
  }
  return results.report();
}
