/**
 * A shortage of servers: callers of one service account wait for a fleet on the aggregated API. Every program, and the simulated
 * games, use the chart's service accounts, so API Priority and Fairness applies to them.
 */
import { setMaxListeners } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { FLEET_LABEL } from "#api/agones/constants.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import { LEASES } from "#api/core/resources.ts";
import { createClient } from "#kube/api-client.ts";
import { kubeconfigAccess } from "#kube/config/kubeconfig.ts";
import { httpsTransport } from "#kube/transport/transport-https.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { Account } from "./account.ts";
import { FEWER_PLUGINS } from "./control-plane.ts";
import { ALLOCATIONS_PATH, Installation } from "./installation.ts";
import { FLEET_NAME, GAME } from "./objects.ts";
import { SimulatedNodes } from "./simulated-nodes.ts";

/** From the API server's own metrics. */
export interface Queuing {
  /** By priority level: for how long its requests needed more slots than it had. */
  readonly fullMs: Readonly<Record<string, number>>;
  /** The requests that are queued now, in any level. */
  readonly queued: number;
  /** The other workload's requests. */
  readonly bystander: { readonly served: number; readonly rejected: number };
}

const MAX_SERVERS = 200;
const WAIT_SECONDS = 45;
/** Enough that no request waits for a free stream. */
const CONNECTIONS = 32;
const TIMEOUT_MS = 40_000;
const BYSTANDER_EVERY_MS = 100;
const BYSTANDER_PATH = "/api/v1/namespaces/default/serviceaccounts/bystander";

/** Like the built-in schema for service accounts. Its name separates one account in the metrics. */
const BYSTANDER_SCHEMA = {
  metadata: { name: "bystander" },
  spec: {
    priorityLevelConfiguration: { name: "workload-low" },
    matchingPrecedence: 8999,
    distinguisherMethod: { type: "ByUser" },
    rules: [
      {
        subjects: [{ kind: "ServiceAccount", serviceAccount: { namespace: "default", name: "bystander" } }],
        resourceRules: [{ verbs: ["*"], apiGroups: ["*"], resources: ["*"], namespaces: ["*"] }],
      },
    ],
  },
};

/** How the chart and the API server differ from their defaults. */
export interface Setup {
  /** `--set` expressions. */
  readonly settings?: readonly string[];
  readonly apiServerFlags?: readonly string[];
  /** What Helm is told about the cluster. */
  readonly helmFlags?: readonly string[];
}

/** The chart's defaults for GKE, on an API server with the 122 slots that a new GKE cluster is reported to have. */
export const SMALL_GKE: Setup = {
  settings: ["agones.cloudProduct=gke-autopilot"],
  apiServerFlags: [...FEWER_PLUGINS, "--max-requests-inflight=82", "--max-mutating-requests-inflight=40"],
};

export class Shortage implements AsyncDisposable {
  /** Set by `open`. */
  installation!: Installation;
  matchmaker!: Account;
  /** The servers that waiting callers have received. */
  readonly served: string[] = [];
  #bystander!: Account;
  #admin!: Account;
  #nodes!: SimulatedNodes;
  #replicas = 0;
  readonly #cleanup = new AsyncDisposableStack();

  /** Installs a checkout's chart, and creates an empty fleet. */
  static async open(checkout: string, folder: string, setup: Setup): Promise<Shortage> {
    const shortage = new Shortage();
    try {
      await shortage.#open(checkout, folder, setup);
      return shortage;
    } catch (error) {
      await shortage[Symbol.asyncDispose]();
      throw error;
    }
  }

  async #open(checkout: string, folder: string, { settings, apiServerFlags, helmFlags }: Setup): Promise<void> {
    const installation = this.#cleanup.use(
      await Installation.open(checkout, folder, settings, apiServerFlags, helmFlags),
    );
    this.installation = installation;
    const { client } = installation;
    await client.raw("POST", "/apis/flowcontrol.apiserver.k8s.io/v1/flowschemas", BYSTANDER_SCHEMA);
    await client.raw("POST", "/api/v1/namespaces/default/serviceaccounts", { metadata: { name: "bystander" } });
    const roles = "/apis/rbac.authorization.k8s.io/v1/namespaces/default";
    const metadata = { name: "bystander" };
    const rules = [{ apiGroups: [""], resources: ["serviceaccounts"], verbs: ["get"] }];
    await client.raw("POST", `${roles}/roles`, { metadata, rules });
    await client.raw("POST", `${roles}/rolebindings`, {
      metadata,
      roleRef: { kind: "Role", ...metadata },
      subjects: [{ kind: "ServiceAccount", ...metadata }],
    });
    this.#bystander = this.#cleanup.use(new Account(await installation.accountKubeconfig("default", "bystander")));
    this.#admin = this.#cleanup.use(new Account(installation.controlPlane.kubeconfig));
    this.matchmaker = this.#cleanup.use(new Account(await installation.matchmakerKubeconfig(), CONNECTIONS));
    const access = await kubeconfigAccess(await installation.accountKubeconfig("default", "agones-sdk"), { clock });
    const transport = this.#cleanup.adopt(httpsTransport(access, { connections: 16 }), (each) => each.close());
    this.#nodes = this.#cleanup.use(await SimulatedNodes.start(client, MAX_SERVERS, createClient(transport)));
    await installation.startExtensions();
    await installation.start("controller");
    await client.create(FLEETS, {
      apiVersion: "agones.dev/v1",
      kind: "Fleet",
      metadata: { name: FLEET_NAME, namespace: "default" },
      spec: { replicas: 0, template: { spec: GAME } },
    });
  }

  /** Adds Ready servers with another fleet's label. They are development servers, which need no Pod. */
  async addOtherFleet(fleet: string, count: number): Promise<void> {
    for (let index = 0; index < count; index++) {
      await this.installation.client.create(GAMESERVERS, {
        apiVersion: "agones.dev/v1",
        kind: "GameServer",
        metadata: {
          name: `${fleet}-${index}`,
          namespace: "default",
          labels: { [FLEET_LABEL]: fleet },
          annotations: { "agones.dev/dev-address": "127.0.0.1" },
        },
        spec: { ...GAME, ports: [{ name: "game", portPolicy: "Static", containerPort: 7654, hostPort: 9000 + index }] },
      });
    }
  }

  /** Starts callers, all at once. Each asks again when it has a response, so their number stays the same until they are disposed of. */
  startCallers(count: number): AsyncDisposable {
    return repeat(count, async (signal) => {
      const name = await allocate(this.matchmaker, FLEET_NAME, WAIT_SECONDS, signal);
      if (name) this.served.push(name);
    });
  }

  /** Starts another workload, which reads one object ten times a second. */
  startBystander(): AsyncDisposable {
    return repeat(1, async (signal) => {
      await this.#bystander.request("GET", BYSTANDER_PATH, undefined, signal);
      await sleep(BYSTANDER_EVERY_MS);
    });
  }

  /** Adds servers to the fleet, and waits until callers have received all. */
  async scaleUp(count: number): Promise<void> {
    const { lister } = this.#nodes.servers;
    const hasStarted = ({ status }: GameServer): boolean => status?.state === "Ready" || status?.state === "Allocated";
    const [before, servedBefore, started] = [this.#replicas, this.served.length, performance.now()];
    const until = async (what: string, isDone: () => boolean): Promise<void> => {
      for (; !isDone(); await sleep(5))
        if (performance.now() - started > TIMEOUT_MS)
          throw new Error(`${what} within ${TIMEOUT_MS / 1000} s\n${this.installation.describeReplicas()}`);
    };
    this.#replicas += count;
    const patch = { spec: { replicas: this.#replicas } };
    await this.installation.client.patch(FLEETS, "default", FLEET_NAME, { type: "merge", patch });
    await until("no server started", () => lister.list().filter(hasStarted).length > before);
    await until("not all servers reached a caller", () => this.served.length >= servedBefore + count);
  }

  /** How often the lease has changed hands, or how many controllers have exited if that is more. */
  async lostLeaders(): Promise<number> {
    const { client, replicas } = this.installation;
    const { spec } = await client.get(LEASES, "agones-system", "agones-controller-lock");
    const exited = replicas.filter(({ component, process }) => component === "controller" && process.hasEnded);
    return Math.max(spec?.leaseTransitions ?? 0, exited.length);
  }

  /** Returns a function that tells what has queued since this call. */
  async watchQueuing(): Promise<() => Promise<Queuing>> {
    const before = await this.#metrics();
    return async () => {
      const after = await this.#metrics();
      const sum = (samples: ReadonlyMap<string, number>, pattern: RegExp): number =>
        [...samples].reduce((total, [series, value]) => (pattern.test(series) ? total + value : total), 0);
      const increase = (pattern: RegExp): number => sum(after, pattern) - sum(before, pattern);
      // This histogram counts the nanoseconds spent at each ratio of demand to seats.
      const demand = (level: string, bound: string): number =>
        increase(new RegExp(`^demand_seats_bucket.*"${level}",le="${bound}"`));
      const levels = [...after.keys()].flatMap(
        (series) => /^nominal_limit_seats.*"(?!exempt)(.+)"/.exec(series)?.[1] ?? [],
      );
      return {
        fullMs: Object.fromEntries(
          levels.map((level) => [level, (demand(level, "\\+Inf") - demand(level, "1")) / 1e6]),
        ),
        queued: sum(after, /^current_inqueue_requests/),
        bystander: {
          served: increase(/^dispatched_requests_total.*"bystander"/),
          rejected: increase(/^rejected_requests_total.*"bystander"/),
        },
      };
    };
  }

  async #metrics(): Promise<ReadonlyMap<string, number>> {
    const { body } = await this.#admin.request("GET", "/metrics");
    const samples = [...body.matchAll(/^apiserver_flowcontrol_(\S+) (\S+)$/gm)];
    return new Map(samples.map(([, series = "", value]) => [series, Number(value)]));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#cleanup.disposeAsync();
  }
}

/** Returns the server's name, or undefined if the caller got none. */
export async function allocate(
  account: Account,
  fleet: string,
  waitSeconds: number,
  signal?: AbortSignal,
): Promise<string | undefined> {
  const spec = { selectors: [{ matchLabels: { [FLEET_LABEL]: fleet } }], ...(waitSeconds > 0 && { waitSeconds }) };
  const allocation = { apiVersion: "allocation.agones.dev/v1", kind: "GameServerAllocation", spec };
  const { status, body } = await account.request("POST", ALLOCATIONS_PATH, allocation, signal);
  return (status === 201 && JSON.parse(body).status.gameServerName) || undefined;
}

/** Runs `count` loops of a step until they are disposed of. */
function repeat(count: number, step: (signal: AbortSignal) => Promise<void>): AsyncDisposable {
  const stop = new AbortController();
  setMaxListeners(0, stop.signal);
  const loops = Array.from({ length: count }, async () => {
    while (!stop.signal.aborted) await step(stop.signal);
  });
  return {
    async [Symbol.asyncDispose]() {
      stop.abort();
      await Promise.all(loops);
    },
  };
}
