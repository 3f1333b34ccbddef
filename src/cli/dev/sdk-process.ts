/** The SDK server of `stadion dev`: a child process that uses the same ports for each successive GameServer. */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { freePort, isFree } from "#local/free-port.ts";
import { Child } from "#local/supervisor/child.ts";
import { exitReason } from "#local/supervisor/exit-reason.ts";
import { StadionError } from "#operations/errors.ts";
import { systemClock as clock } from "#runtime/clock.ts";

export interface SdkProcessOptions {
  /** Entry file of the SDK server. */
  readonly program: string;
  /** An absolute path. */
  readonly dataDir: string;
  readonly featureGates: string;
  /** Comma-separated names besides loopback to accept as `Host` and `Origin`. */
  readonly allowedHosts?: string;
  readonly env: NodeJS.ProcessEnv;
}

export interface SdkPorts {
  readonly grpc: number;
  readonly http: number;
}

const HOST = "localhost";
const START_TIMEOUT_MS = 30_000;
const POLL_MS = 25;
const GRACE_MS = 3_000;
const USUAL_PORTS: SdkPorts = { grpc: 9357, http: 9358 };

/**
 * The SDKs' default ports if they are free, otherwise any free ports. They are closed whenever the SDK server starts or restarts,
 * so a UDP port of the same number keeps another `stadion dev` from taking them.
 */
export async function reservePorts(): Promise<SdkPorts & Disposable> {
  const { grpc, http } = USUAL_PORTS;
  const lock = createSocket("udp4").bind(grpc, "127.0.0.1");
  const isLocked = await once(lock, "listening").catch(() => false);
  if (isLocked && (await isFree(grpc, "TCP", HOST)) && (await isFree(http, "TCP", HOST)))
    return { grpc, http, [Symbol.dispose]: () => void lock.close() };
  lock.close();
  return { grpc: await freePort("TCP", HOST), http: await freePort("TCP", HOST), [Symbol.dispose]: () => {} };
}

export class SdkProcess {
  readonly #options: SdkProcessOptions;
  readonly #logFile: string;
  readonly ports: SdkPorts;
  #child: Child | undefined;

  constructor(options: SdkProcessOptions, ports: SdkPorts) {
    this.#options = options;
    this.ports = ports;
    const logs = join(options.dataDir, "logs");
    mkdirSync(logs, { recursive: true });
    this.#logFile = join(logs, `dev-sdk-server-${ports.http}.log`);
  }

  /** Serves a GameServer; resolves when games can call. Rejects with `StadionError` when it cannot, or with the signal's reason. */
  async serve(namespace: string, name: string, signal: AbortSignal): Promise<void> {
    const { program, dataDir, featureGates, allowedHosts = HOST, env } = this.#options;
    writeFileSync(this.#logFile, "", { mode: 0o600 });
    const flags = {
      "gameserver-name": name,
      "pod-namespace": namespace,
      kubeconfig: join(dataDir, "kubeconfig"),
      "graceful-termination": false,
      "feature-gates": featureGates,
      "grpc-port": this.ports.grpc,
      "http-port": this.ports.http,
      "health-port": 0,
      address: HOST,
      // Always given, because a sidecar checks nothing without it.
      "sdk-allowed-hosts": allowedHosts,
    };
    let failure: string | undefined;
    const child = new Child({
      args: () => [program, ...Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`)],
      env,
      logFile: this.#logFile,
      onMessage: () => {},
      onExit: (how) => {
        failure ??= exitReason(this.#logFile).join("; ") || how;
      },
      clock,
    });
    this.#child = child;
    child.start();
    const deadline = clock.monotonic() + START_TIMEOUT_MS;
    while (!(await isListening(this.ports.http))) {
      if (failure !== undefined) throw new StadionError("Refused", `the SDK server cannot run: ${failure}`);
      if (clock.monotonic() > deadline)
        throw new StadionError("TimedOut", `the SDK server did not start in time; see ${this.#logFile}`);
      await clock.sleep(POLL_MS, signal);
    }
  }

  async stop(): Promise<void> {
    await this.#child?.stop(GRACE_MS);
    this.#child = undefined;
  }
}

function isListening(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(port, HOST);
    const settle = (connected: boolean) => () => {
      socket.destroy();
      resolve(connected);
    };
    socket.once("connect", settle(true));
    socket.once("error", settle(false));
  });
}
