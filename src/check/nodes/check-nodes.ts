/** The first step of a check: one server and one match on each game node, or in each pool and zone. */
import { apiAllocator } from "../allocators.ts";
import type { Context } from "../context.ts";
import { offNodes, onNodes, type Placement } from "../decide-placement.ts";
import type { Matches } from "../matches.ts";
import { type Problem, SPECIFIC_STEPS } from "../reasons.ts";
import { Coverage, type Target } from "./coverage.ts";
import { type Cluster, decideFleetPlacement, decideGameNodes, type GameNode, type GameNodes } from "./decide-nodes.ts";
import { HOSTNAME_LABEL } from "./decide-pools.ts";
import { findPriority, type Priority } from "./find-priority.ts";
import { hasLeft } from "./read-cluster.ts";
import { type Preview, SERVER_LABEL, SingleServers, type Start } from "./single-servers.ts";

/** If this many servers fail before any match has finished, the other nodes are not tried. */
const MAX_FIRST_FAILURES = 10;
/** The most nodes that one Pod is offered, which limits its size. */
const MAX_OFFERED = 250;

export class NodeCheck {
  readonly #context: Context;
  readonly #matches: Matches;
  readonly #cluster: Cluster;
  readonly #gameNodes: GameNodes;
  readonly #servers: SingleServers;
  readonly #coverage: Coverage;
  /** The nodes on which a match was attempted, or a server failed. */
  readonly #tried = new Set<string>();
  #priority: Priority = { unsafe: new Set() };
  /** The Pod with the default priority. */
  #preview: Preview = {};
  #hasStarted = false;
  #isComplete = false;

  constructor(context: Context, matches: Matches, cluster: Cluster) {
    this.#context = context;
    this.#matches = matches;
    this.#cluster = cluster;
    this.#gameNodes = decideGameNodes(cluster, context.isLocal);
    this.#servers = new SingleServers(context);
    this.#coverage = new Coverage(this.#gameNodes.nodes, context.results, context.sample);
  }

  /** Resolves with where a fleet can play, unless no node works. */
  async run(): Promise<Placement | undefined> {
    const { results, sample, signal, progress } = this.#context;
    const { nodes: all, workloads } = this.#cluster;
    const { nodes, placements } = this.#gameNodes;
    const [anywhere = {}] = placements;
    const where = sample ? "in each pool and zone of the game nodes" : "on each game node";
    if (all) progress(`Playing a match ${where} (${nodes.length} of the cluster's ${all.length})`);
    else results.cannotCheck("start", { reason: "NodesUnreadable", cause: "you may not list the nodes" });
    this.#priority = await findPriority(workloads, async (priorityClassName) => {
      const preview = await this.#servers.preview({ ...anywhere, priorityClassName });
      if (!priorityClassName) this.#preview = preview;
      return preview.pod;
    });

    const hasTriedAll = await this.#coverAll();
    const isUntried = !this.#hasStarted && results.failures === 0;
    if (isUntried && this.#preview.problem) results.fail("start", this.#preview.problem);
    else if (isUntried && this.#priority.unsafe.size === 0) {
      progress("Playing a match on any node, which an autoscaler may have to add");
      await this.#use(await this.#servers.startAnywhere(this.#withPriority(anywhere)));
      this.#matches.reportUnreachable();
    }
    signal.throwIfAborted();
    this.#isComplete = true;
    if (this.#hasStarted && hasTriedAll) results.pass("start");
    return results.nodes.size > 0 ? this.#fleetPlacement() : undefined;
  }

  /** Call it last, because the fleet's matches count too. */
  report(): void {
    this.#coverage.report(this.#hasStarted || !this.#isComplete);
  }

  /** Resolves with false if it has given up. */
  async #coverAll(): Promise<boolean> {
    const { results, servers, clock } = this.#context;
    const queue = this.#coverage.targets.values();
    let hasGivenUp = false;
    const work = async (): Promise<void> => {
      for (const target of queue) {
        hasGivenUp ||= results.nodes.size === 0 && results.failures >= MAX_FIRST_FAILURES;
        if (hasGivenUp) return;
        const gap = await this.#cover(target);
        if (gap) this.#coverage.gaps.set(target, { ...gap, at: clock.now() });
      }
    };
    // A worker that is still creating its server must finish before the cleanup starts.
    const workers = Array.from({ length: servers }, work);
    await Promise.allSettled(workers);
    this.#matches.reportUnreachable();
    await Promise.all(workers);
    return !hasGivenUp;
  }

  /** Offers the target's nodes to the scheduler until one takes a server. Resolves with the reason if none does. */
  async #cover(target: Target): Promise<Problem | undefined> {
    let left = target.filter((node) => !this.#whySkipped(node));
    let gap: Problem | undefined;
    for (let first = await this.#firstPresent(left); first; first = await this.#firstPresent(left)) {
      const { placement } = first;
      const offered = left
        .filter((node) => node.placement === placement && !this.#coverage.gone.has(node.name))
        .slice(0, MAX_OFFERED);
      const start = await this.#startIn(target, first, offered);
      const { server, problem, node = offered.length === 1 ? first.name : undefined } = start;
      if (problem?.reason === "Unschedulable" || problem?.reason === "PlacedElsewhere") {
        for (const { name, mayBeLeaving } of offered) {
          if (mayBeLeaving) this.#leaveOut(name, "it is tainted and took no server");
          else gap = problem;
        }
        left = left.filter((each) => !offered.includes(each));
        await this.#servers.remove(server);
      } else if (await this.#use({ ...start, node }, offered)) return undefined;
    }
    const present = await this.#firstPresent(target);
    return present && (gap ?? this.#whySkipped(present));
  }

  #whySkipped({ name, obstacle }: GameNode): Problem | undefined {
    const skipped = { reason: "NodeSkipped", node: name } as const;
    if (obstacle) return { ...skipped, cause: obstacle };
    if (!this.#priority.unsafe.has(name)) return undefined;
    const { pod, problem } = this.#preview;
    const risk = "the check's Pod could preempt game servers there";
    if (pod)
      return { ...skipped, cause: `${risk}, and cannot take their priority`, nextStep: SPECIFIC_STEPS.lowPriority };
    return {
      ...skipped,
      cause: `${risk}, because its priority is unknown: ${problem?.cause ?? "the Pod cannot be read"}`,
      nextStep: problem ? SPECIFIC_STEPS.noPreview : SPECIFIC_STEPS.podUnreadable,
    };
  }

  /** Starts a server on an offered node, and verifies that it is in the target. */
  async #startIn(target: Target, first: GameNode, offered: Target): Promise<Start> {
    const isElsewhere = ({ node, problem }: Start): boolean => !problem && !target.some(({ name }) => name === node);
    const pinned = onNodes(this.#withPriority(first.placement), namesOf(offered));
    const start = await this.#servers.startPinned(pinned);
    if (!isElsewhere(start)) return start;
    await this.#use(start);

    // A node selector still binds if admission adds an affinity term. It comes second, because a policy may forbid its keys.
    const { hostname, selector } = first;
    const labels = offered.length === 1 && hostname ? { [HOSTNAME_LABEL]: hostname } : selector;
    const second = await this.#servers.startPinned({ ...pinned, nodeSelector: { ...pinned.nodeSelector, ...labels } });
    if (!isElsewhere(second) && second.problem?.reason !== "CreationRefused") return second;
    const cause = `the server started on ${start.node} instead`;
    return { ...second, problem: { reason: "PlacedElsewhere", cause, server: start.server } };
  }

  /** Plays on the server or reports why it did not start, and removes it. Resolves with false if its offered node has left. */
  async #use({ server, node, problem }: Start, offered: Target = []): Promise<boolean> {
    if (!problem) await this.#matches.pace();
    const own = offered.find(({ name }) => name === node);
    const isPresent = !own || (await this.#firstPresent([own])) !== undefined;
    if (isPresent) {
      const isNew = !this.#tried.has(node ?? "");
      if (node) this.#tried.add(node);
      if (problem) this.#context.results.fail("start", { ...problem, node });
      else if (isNew) await this.#play(server, node ?? "");
    }
    await this.#servers.remove(server);
    return isPresent;
  }

  async #play(server: string, node: string): Promise<void> {
    const { client, namespace, timeoutMs, objects, results, progress } = this.#context;
    this.#hasStarted = true;
    const request = { allocate: apiAllocator(client, namespace), labels: { [SERVER_LABEL]: server } };
    await this.#matches.play({ ...request, check: "allocation", patienceMs: timeoutMs });
    if (results.nodes.has(node)) progress(`  ${node} (${objects.watch.server(server)?.status?.address}): ok`);
  }

  /** The first node that has not left. Those before it are noted as gone. */
  async #firstPresent(nodes: Target): Promise<GameNode | undefined> {
    const { gone } = this.#coverage;
    for (const node of nodes.filter(({ name }) => !gone.has(name))) {
      this.#context.signal.throwIfAborted();
      if (!(await hasLeft(this.#context, node.name))) return node;
      this.#leaveOut(node.name, "it is leaving or has gone");
    }
    return undefined;
  }

  #leaveOut(name: string, cause: string): void {
    this.#coverage.gone.add(name);
    this.#context.progress(`  ${name}: skipped, because ${cause}`);
  }

  #fleetPlacement(): Placement {
    const { nodes: played } = this.#context.results;
    const { working = [], failed = [] } = Object.groupBy(
      this.#coverage.targets.filter((target) => target.some(({ name }) => this.#tried.has(name))),
      (target) => (target.some(({ name }) => played.has(name)) ? "working" : "failed"),
    );
    // Other nodes of a sampled pool may have another placement, and no room.
    const proven = new Set(working.flat().flatMap(({ name, placement }) => (played.has(name) ? placement : [])));
    const usable = working.flat().filter(({ placement }) => proven.has(placement));
    const placement = this.#withPriority(decideFleetPlacement(usable, this.#gameNodes));
    return offNodes(placement, [...namesOf(failed.flat()), ...this.#priority.unsafe]);
  }

  #withPriority(placement: Placement): Placement {
    return { ...placement, priorityClassName: this.#priority.priorityClassName };
  }
}

const namesOf = (nodes: Target): string[] => nodes.map(({ name }) => name);
