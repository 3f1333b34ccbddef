/** The processor's engine, listener and leader election. */
import { randomUUID } from "node:crypto";
import { openProcessorServer, type ProcessorServer } from "#allocation/processor/processor-server.ts";
import type { Client } from "#kube/client.ts";
import { createLeaderElector, LeadershipLost } from "#kube/runtime/leader-election.ts";
import { WriteFence } from "#kube/runtime/write-fence.ts";
import { type Config, ConfigError } from "#runtime/config.ts";
import { type Runnable, whileOpen } from "#runtime/runnable.ts";
import { type AllocatorContext, inProcessAllocator } from "./allocation.ts";
import type { PROCESSOR } from "./settings-allocation.ts";

type Settings = Config<typeof PROCESSOR.options>;
type Context = AllocatorContext & { readonly surface: { readonly leases: Client } };

export async function wireProcessor(
  config: Settings,
  context: Context,
  listen?: Parameters<typeof openProcessorServer>[1],
): Promise<{ readonly port: number; readonly groups: readonly (readonly Runnable[])[] }> {
  const { allocate, matches, checkApi, runnables } = inProcessAllocator(config, { ...context, isProcessor: true });
  const { listenAddress: host, grpcPort: port, pullInterval: pullIntervalMs } = config;
  const server = await openProcessorServer(
    { ...context, allocate, matches, checkApi, host, port, pullIntervalMs },
    listen,
  );
  const serving = whileOpen("processor", async () => {
    if (config.leaderElection) server.standBy();
    else server.lead();
    return server;
  });
  // The election stops after the server, so that the next leader does not compete with running requests.
  const election = config.leaderElection ? [elect(server, config, context)] : [];
  return { port: server.port, groups: [runnables, election, [serving]] };
}

/** Has the server lead while this process holds the lease, and competes again after losing it. */
function elect(server: ProcessorServer, config: Settings, context: Context): Runnable {
  // With one identity for all terms, a leader takes its own lease back after an outage, without waiting for it to expire.
  const identity = randomUUID();
  const first = newTerm(identity, config, context);
  return {
    name: first.elector.name,
    run: async (signal) => {
      for (let term = first; !signal.aborted; term = newTerm(identity, config, context)) {
        const { elector, fence } = term;
        void elector.ready?.().then(() => {
          // An attempt that hung during an outage can succeed after its term has ended.
          fence.expire();
          if (!fence.lost.aborted) server.lead();
        });
        await elector.run(signal).catch((error: unknown) => {
          if (!(error instanceof LeadershipLost)) throw error;
          context.log.warn({ reason: error.message }, "no longer the leader; continuing as a standby");
          server.standBy();
        });
      }
    },
  };
}

/** The fence only times the term. No write passes through it. */
function newTerm(
  identity: string,
  config: Settings,
  { surface, clock, log }: Context,
): { readonly elector: Runnable; readonly fence: WriteFence } {
  const fence = new WriteFence(clock);
  try {
    const elector = createLeaderElector(surface.leases, {
      namespace: config.podNamespace,
      name: "agones-processor-lock",
      identity,
      leaseMs: Math.ceil(config.leaseDuration / 1000) * 1000,
      renewDeadlineMs: config.renewDeadline,
      retryMs: config.retryPeriod,
      fence,
      clock,
      log,
    });
    return { elector, fence };
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    throw new ConfigError([`--lease-duration, --renew-deadline and --retry-period conflict: ${error.message}`]);
  }
}
