import { once } from "node:events";
import { join } from "node:path";
import { Child, programFile, waitFor } from "#tests/kubernetes/rig/child.ts";
import { processorMs, until } from "../cluster.ts";

interface ReplicaOptions {
  /** Another built checkout, whose allocator runs. */
  readonly checkout?: string | undefined;
  readonly env?: Readonly<Record<string, string>>;
}

/** An allocator process on a local cluster's API server. It keeps its port through a restart. */
export class Replica implements AsyncDisposable {
  readonly #name: string;
  readonly #dataDir: string;
  readonly #folder: string;
  readonly #options: ReplicaOptions;
  #child: Child | undefined;
  #port = "0";

  constructor(name: string, dataDir: string, folder: string, options: ReplicaOptions = {}) {
    this.#options = options;
    this.#name = `allocator-${name}`;
    this.#dataDir = dataDir;
    this.#folder = folder;
  }

  get url(): string {
    return `http://127.0.0.1:${this.#port}`;
  }

  async start(): Promise<void> {
    const flags = [
      ...[
        `--kubeconfig=${join(this.#dataDir, "kubeconfig")}`,
        "--api-server-qps=100000",
        "--client-permissions=*=read",
      ],
      ...["--disable-tls", "--listen-address=127.0.0.1", "--health-http-port=0"],
      ...[`--http-port=${this.#port}`, `--grpc-port=${this.#port}`],
    ];
    const { checkout, env } = this.#options;
    const program = checkout ? join(checkout, "dist/allocator.mjs") : programFile("allocator");
    const command = ["--inspect=127.0.0.1:0", program, ...flags];
    this.#child = new Child(this.#name, process.execPath, command, this.#folder, { ...process.env, ...env });
    this.#port = await this.#logged(/"httpPort":(\d+)/);
    await until(async () => (await this.#health("/ready")).ok, 120_000);
  }

  async restart(): Promise<void> {
    await this.#child?.stop();
    await this.start();
  }

  cpuMs(): number {
    return processorMs(this.#child?.pid ?? 0);
  }

  /** How many read requests it has sent to the API server. */
  async requests(): Promise<number> {
    const counts = (await (await this.#health("/metrics")).text()).matchAll(
      /^\w*k8s_client_http_request_total\S*verb="GET"\S* (\d+)$/gm,
    );
    const total = counts.reduce((sum, [, count]) => sum + Number(count), 0);
    if (total === 0) throw new Error(`${this.#name} does not count its API requests`);
    return total;
  }

  /** The heap in use after a collection. */
  async heapMB(): Promise<number> {
    const socket = new WebSocket(await this.#logged(/(ws:\/\/\S+)/));
    await once(socket, "open");
    const ask = async (method: string) => {
      socket.send(JSON.stringify({ id: 1, method }));
      const [{ data }] = await once(socket, "message");
      return JSON.parse(data).result;
    };
    await ask("HeapProfiler.collectGarbage");
    const { usedSize } = await ask("Runtime.getHeapUsage");
    socket.close();
    return usedSize / 1e6;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#child?.stop();
  }

  async #health(path: string): Promise<Response> {
    return fetch(`http://127.0.0.1:${await this.#logged(/"healthPort":(\d+)/)}${path}`);
  }

  #logged(pattern: RegExp): Promise<string> {
    const child = this.#child as Child;
    return waitFor(() => pattern.exec(child.output)?.[1], { children: [child], within: 120_000 });
  }
}
