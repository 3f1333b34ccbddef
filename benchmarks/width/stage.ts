/** A new local cluster for one group at one size, with everything that calls it. */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { type DescMessage, type DescMethodUnary, fromJson, type JsonObject } from "@bufbuild/protobuf";
import { createGrpcTransport, Http2SessionManager } from "@connectrpc/connect-node";
import type { Client } from "#kube/client.ts";
import { connect } from "#local/connection.ts";
import { readEndpoints, type ServiceEndpoints } from "#local/service-endpoints.ts";
import { AllocationService } from "#proto/gen/allocation/allocation_pb.ts";
import { MatchService } from "#proto/gen/stadion/matches/v1/matches_pb.ts";
import { systemClock } from "#runtime/clock.ts";
import { Program } from "#tests/process-harness/program.ts";
import { type Allocation, AllocatorClient } from "../../clients/node/src/index.ts";
import { interruptOnExit, RunningCluster } from "../cluster.ts";
import { type CommandOptions, runStadion, STADION } from "./command.ts";
import { Dashboard } from "./dashboard.ts";
import { totalUsage, type Usage } from "./usage.ts";

export type GrpcMethod = keyof typeof AllocationService.method | keyof typeof MatchService.method;

const START = [process.execPath, STADION, "start", "--no-quick-start", "--api-port=0", "--allocator-port=0"];
const METHODS = { ...AllocationService.method, ...MatchService.method };
const SERVERS_PER_NODE = 70;

export class Stage implements AsyncDisposable {
  readonly folder: string;
  readonly size: number;
  readonly api: Client;
  readonly allocator: AllocatorClient;
  readonly dashboard: Dashboard;
  /** What `{NAME}` stands for in a row. A list gives several arguments. */
  readonly names: Record<string, string | readonly string[]> = {};
  /** Those that the set-up and the rows have left running. */
  readonly matches: Allocation[] = [];
  readonly ended: Allocation[] = [];
  /** The control plane and the node agent, while they run. */
  pids: readonly number[] = [];
  readonly #cleanUp = new AsyncDisposableStack();
  readonly #endpoints: ServiceEndpoints;
  readonly #session: Http2SessionManager;
  readonly #profiles: string | undefined;

  private constructor(cluster: RunningCluster, endpoints: ServiceEndpoints, size: number, profiles?: string) {
    const cleanUp = this.#cleanUp;
    this.#adopt(cluster);
    this.folder = dirname(cluster.dataDir);
    this.size = size;
    this.#endpoints = endpoints;
    this.#profiles = profiles;
    this.api = cleanUp.adopt(connect(cluster.dataDir, systemClock), (each) => each.close()).client;
    const allocator = new AllocatorClient({ url: endpoints.allocatorUrl, timeoutMs: 60_000 });
    this.allocator = cleanUp.adopt(allocator, (each) => each.close());
    this.#session = cleanUp.adopt(new Http2SessionManager(endpoints.allocatorUrl), (each) => each.abort());
    this.dashboard = cleanUp.adopt(new Dashboard(cluster.dataDir), (each) => each.stop());
  }

  static async open(folder: string, size: number, profiles?: string): Promise<Stage> {
    const cluster = await RunningCluster.start([...START, "--metrics-port=0"], join(folder, "data"));
    const endpoints = await readEndpoints(cluster.dataDir);
    if (!endpoints) throw new Error("the cluster has not recorded its endpoints");
    return new Stage(cluster, endpoints, size, profiles);
  }

  /** Starts the cluster again after `stadion stop`, and returns the supervisor's usage. */
  async restart(): Promise<Usage> {
    const cluster = await RunningCluster.start([...START, "--metrics-port=0"], join(this.folder, "data"));
    this.#adopt(cluster);
    return totalUsage(Number(/^PPid:\s+(\d+)/m.exec(readFileSync(`/proc/${this.pids[0]}/status`, "utf8"))?.[1]));
  }

  /** Adds simulated nodes with room for this many servers and a surge. They have their own process, which is not measured. */
  simulateNodes(servers: number): void {
    const words = [join(this.folder, "data"), String(Math.ceil(servers / SERVERS_PER_NODE))];
    const nodes = new Program(process.execPath, [join(import.meta.dirname, "simulated-nodes.ts"), ...words]);
    interruptOnExit(nodes.pid, nodes.ended);
    this.#cleanUp.use(nodes);
  }

  /** Runs a command in the folder. Spaces separate its arguments. */
  stadion(line: string, options: CommandOptions = {}): Promise<Usage> {
    const words = line.split(" ").flatMap((word) => this.names[/^\{(\w+)\}$/.exec(word)?.[1] ?? ""] ?? this.fill(word));
    const profile = `--cpu-prof-name=${line.replace(/\W+/g, "-")}.cpuprofile`;
    const flags = this.#profiles ? ["--cpu-prof", `--cpu-prof-dir=${this.#profiles}`, profile] : [];
    if (words[0] === "stop") this.pids = [];
    return runStadion(words, options, this.folder, flags);
  }

  fill(text: string): string {
    return text.replace(/\{(\w+)\}/g, (whole, name: string) => String(this.names[name] ?? whole));
  }

  /** A running match. The indexes are spread over all of them. */
  match(index: number): Allocation {
    return spread(this.matches, index);
  }

  endedMatch(index: number): Allocation {
    return spread(this.ended, index);
  }

  /** A running match for the caller to end. */
  takeMatch(): Allocation {
    const match = this.matches.pop();
    if (!match) throw new Error("no match is left");
    this.ended.push(match);
    return match;
  }

  async grpc(name: GrpcMethod, request: JsonObject): Promise<void> {
    const method: DescMethodUnary<DescMessage, DescMessage> = METHODS[name];
    const transport = createGrpcTransport({ baseUrl: this.#endpoints.allocatorUrl, sessionManager: this.#session });
    const message = fromJson(method.input, { namespace: "default", ...request });
    await transport.unary(method, undefined, 60_000, undefined, message);
  }

  async scrape(): Promise<void> {
    const response = await fetch(this.#endpoints.metricsUrl);
    const text = await response.text();
    if (!response.ok) throw new Error(text);
  }

  write(name: string, content: string, mode = 0o644): void {
    const file = join(this.folder, name);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, content, { mode });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#cleanUp.disposeAsync();
  }

  #adopt(cluster: RunningCluster): void {
    this.#cleanUp.use(cluster);
    this.pids = [cluster.pid("control-plane"), cluster.pid("node-agent")];
  }
}

function spread(matches: readonly Allocation[], index: number): Allocation {
  const match = matches[(index * 7919) % matches.length];
  if (!match) throw new Error("there is no such match");
  return match;
}
