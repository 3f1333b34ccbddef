/**
 * An additional node of a test cluster. Its network, mount and PID namespaces are nested in the sandbox, so they end
 * with it. One link connects it to the sandbox, which routes between the workers.
 */
import { existsSync, mkdirSync, readFileSync, rmSync } from "node:fs";
import { createCgroup, removeCgroup } from "./cgroups.ts";
import { retry } from "./commands.ts";
import { INIT_SCRIPT, Machine } from "./machine.ts";
import type { Sandbox } from "./sandbox.ts";

export const MAX_WORKERS = 9;

export class Worker extends Machine {
  readonly folder: string;
  readonly cgroup: string;
  readonly nodeName: string;
  readonly address: string;
  readonly podCidr: string;
  readonly #sandbox: Sandbox;
  /** The folder in the sandbox that becomes the worker's /var/lib. */
  readonly #disk: string;

  /** `number` starts at 1. */
  constructor(sandbox: Sandbox, number: number) {
    super();
    this.#sandbox = sandbox;
    this.nodeName = `worker-${number}`;
    this.folder = sandbox.path(this.nodeName);
    this.cgroup = `${sandbox.cgroup}/${this.nodeName}`;
    this.address = `10.99.0.${10 + number}`;
    this.podCidr = `10.244.${4 * number}.0/22`;
    this.#disk = `/var/lib/${this.nodeName}`;
  }

  get running(): boolean {
    return existsSync(this.path("init.pid"));
  }

  /** Creates the namespaces and the link, without starting any program. */
  async boot(): Promise<void> {
    const { nodeName: link, address } = this;
    mkdirSync(this.path("logs"), { recursive: true });
    createCgroup(this.cgroup);
    this.#sandbox.exec("mkdir", "-p", this.#disk);
    const init = ["unshare", "--net", "--mount", "--pid", "--fork", "sh", INIT_SCRIPT, "worker", this.#disk];
    this.#sandbox.exec("setsid", "sh", "-c", 'cd "$0"; "$@" >>logs/init.log 2>&1 &', this.folder, ...init);
    const pid = await retry(() => this.#pid(), 20_000);

    const gateway = this.#sandbox.address;
    ip(this.#sandbox, [
      `link add ${link} type veth peer name eth0 netns ${pid}`,
      `link set ${link} up`,
      `route add ${address} dev ${link} src ${gateway}`,
      `route add ${this.podCidr} via ${address} dev ${link} src ${gateway} onlink`,
    ]);
    ip(this, [
      `address add ${address}/32 dev eth0`,
      "link set eth0 up",
      `route add default via ${gateway} dev eth0 onlink`,
    ]);
  }

  exec(...command: readonly string[]): string {
    return this.#sandbox.exec("nsenter", `--target=${this.#pid()}`, "--net", "--mount", "--pid", "--wd", ...command);
  }

  /** Drops traffic from the worker and its Pods to the API server. Players still reach its games. */
  partition(): void {
    this.#sandbox.exec("iptables", "--insert", ...this.#apiServerRule());
  }

  /** Undoes `partition`. */
  reconnect(): void {
    this.#sandbox.exec("iptables", "--delete", ...this.#apiServerRule());
  }

  /** Like a power failure: the link goes first, so that no peer sees a connection close. The disk is kept. */
  async kill(): Promise<void> {
    if (this.running) {
      ip(this.#sandbox, [`link delete ${this.nodeName}`]);
      this.#sandbox.exec("sh", "-c", `kill -KILL ${this.#pid()}`);
      rmSync(this.path("init.pid"));
    }
    await retry(() => removeCgroup(this.cgroup));
  }

  /** Kills the worker and removes its disk and logs. */
  async destroy(): Promise<void> {
    await this.kill();
    await retry(() => this.#sandbox.exec("rm", "-rf", this.#disk));
    rmSync(this.folder, { recursive: true, force: true });
  }

  /** The PID of the init process, in the sandbox's PID namespace. */
  #pid(): number {
    const pid = this.running && Number(readFileSync(this.path("init.pid"), "utf8"));
    if (!pid) throw new Error(`${this.nodeName} is not running. See ${this.path("logs", "init.log")}.`);
    return pid;
  }

  #apiServerRule(): readonly string[] {
    return `INPUT --in-interface ${this.nodeName} --protocol tcp --dport 6443 --jump DROP`.split(" ");
  }
}

/** The workers that were started and not destroyed, including killed ones. */
export function workersOf(sandbox: Sandbox): readonly Worker[] {
  return Array.from({ length: MAX_WORKERS }, (_, index) => new Worker(sandbox, index + 1)).filter(({ folder }) =>
    existsSync(folder),
  );
}

function ip(machine: Machine, commands: readonly string[]): void {
  for (const command of commands) machine.exec("ip", ...command.split(" "));
}
