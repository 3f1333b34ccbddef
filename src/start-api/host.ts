import { escapeDollars } from "#api/core/variables.ts";
import type { ImageMap } from "#api/stadion/image-map.ts";
import { TransportError } from "#kube/transport/transport.ts";
import { type Cluster, openCluster } from "#local/cluster.ts";
import { AnswerLost, agentSocket, type Connection, connect } from "#local/connection.ts";
import type { Installation } from "#local/installation.ts";
import { resolveCommand } from "#local/resolve-command.ts";
import { readEndpoints } from "#local/service-endpoints.ts";
import { createAgentClient } from "#local-kube/node/agent-client.ts";
import { errorInfoIn, failureOf } from "#operations/allocation-failure.ts";
import { StadionError, type StadionErrorCode } from "#operations/errors.ts";
import { changeImages } from "#operations/images.ts";
import { systemClock } from "#runtime/clock.ts";
import { messageOf } from "#runtime/describe-error.ts";
import { findMatch, joinMatch } from "./join-match.ts";
import { get, logs, remove } from "./objects.ts";
import { allocate, apply, callMatches, createToken, waitForFleet } from "./operations.ts";
import { BOOLEAN, COMMAND, check, checkOptions, OBJECT, TEXT } from "./parameters.ts";
import { reservePortBlock } from "./port-block.ts";
import type { HostRequest, HostResponse } from "./protocol.ts";
import { removeDataFolder } from "./remove-data-folder.ts";
import type { ClusterEndpoints, StartOptions } from "./types.ts";

export interface ClusterHostOptions {
  readonly installation: Installation;
  /** An empty folder, which `stop` deletes. */
  readonly dataDir: string;
  readonly env: NodeJS.ProcessEnv;
}

/** Owns the cluster of one `start()` call and serves the caller's requests. */
export class ClusterHost {
  readonly #options: ClusterHostOptions;
  readonly #stopping = new AbortController();
  #starting: Promise<ClusterEndpoints> | undefined;
  #cluster: Cluster | undefined;

  constructor(options: ClusterHostOptions) {
    this.#options = options;
  }

  async handle({ id, method, params }: HostRequest): Promise<HostResponse> {
    try {
      if (method === "start") {
        this.#starting = this.#start(params.options);
        return { id, result: await this.#starting };
      }
      const operation = {
        apply,
        waitForFleet,
        allocate,
        callMatches,
        joinMatch,
        findMatch,
        createToken,
        get,
        logs,
        delete: remove,
      }[method];
      return {
        id,
        result: await this.#connected((connection) => operation(connection, params, this.#stopping.signal)),
      };
    } catch (error) {
      const { reason, pinnedCluster } = error instanceof StadionError ? error : failureOf(errorInfoIn(error));
      return { id, error: { code: codeOf(error), message: messageOf(error), reason, pinnedCluster } };
    }
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    await this.#starting?.catch(() => {});
    await this.#cluster?.stop();
    await removeDataFolder(this.#options.dataDir);
  }

  async #start(options: unknown): Promise<ClusterEndpoints> {
    const { dataDir, env } = this.#options;
    const {
      images = {},
      featureGates,
      allocatorTokens,
      tracing,
    } = checkOptions<StartOptions>(options, {
      images: OBJECT,
      featureGates: TEXT,
      allocatorTokens: BOOLEAN,
      tracing: BOOLEAN,
    });
    const imageMap = resolveImages(images, env.PATH ?? "");
    const crashed = new AbortController();
    const cluster = await openCluster({
      ...this.#options,
      agent: createAgentClient(agentSocket(dataDir)),
      apiPort: 0,
      allocatorPort: 0,
      metricsPort: 0,
      gamePorts: await reservePortBlock(),
      // Production manifests should schedule on a small CI machine too.
      nodeCpu: "10000",
      nodeMemory: "100Ti",
      featureGates,
      allocatorTokens,
      tracing,
      ephemeral: true,
      onEvent: (event) => {
        if (event.type !== "restarting") return;
        const message = [`the ${event.component} exited during the start (${event.exit})`, ...event.reason].join(": ");
        crashed.abort(new StadionError("NotRunning", message));
      },
    });
    const signal = AbortSignal.any([this.#stopping.signal, crashed.signal]);
    const url = await cluster.start(signal);
    this.#cluster = cluster;
    if (url === undefined) throw signal.reason;
    await cluster.ready(url, signal);
    signal.throwIfAborted();
    await this.#connected(({ client }) => changeImages(client, () => imageMap));
    const endpoints = await readEndpoints(dataDir);
    if (!endpoints) throw new StadionError("NotRunning", `the control plane could not record its URLs in ${dataDir}`);
    return { ...endpoints, url, kubeconfig: cluster.folder.kubeconfig };
  }

  async #connected(work: (connection: Connection) => Promise<unknown>): Promise<unknown> {
    const connection = connect(this.#options.dataDir, systemClock);
    return work(connection).finally(connection.close);
  }
}

function resolveImages(images: NonNullable<StartOptions["images"]>, path: string): ImageMap {
  return Object.fromEntries(
    Object.entries(images).map(([name, command]) => {
      check(`options.images[${JSON.stringify(name)}]`, command, COMMAND);
      return [name, { command: resolveCommand(command, path).map(escapeDollars), cwd: process.cwd() }];
    }),
  );
}

function codeOf(error: unknown): StadionErrorCode {
  if (error instanceof StadionError) return error.code;
  if (error instanceof AnswerLost) return "AnswerLost";
  return error instanceof TransportError ? "NotRunning" : "Refused";
}
