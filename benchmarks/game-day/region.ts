/** The two local clusters of the `game-day` benchmark, their fleets, and what can happen to them. */
import { execFile } from "node:child_process";
import { copyFileSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import { IMAGE_MAP_NAME, IMAGE_MAP_NAMESPACE, imageMapData } from "#api/stadion/image-map.ts";
import { connect } from "#local/connection.ts";
import { readEndpoints } from "#local/service-endpoints.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { FaultyLink } from "../allocation/regions-link.ts";
import { ROOT, RunningCluster, START, until } from "../cluster.ts";

export const FLEET = "arena";
export const MATCH_MS = 8000;
const BUFFER = 10;
const LOAD_MS = 2000;
const CRASH_AFTER_MS = 1000;
const PORTS = { eu: 21_000, us: 23_000 };

export type RegionName = keyof typeof PORTS;
export type Regions = Readonly<Record<RegionName, Region>>;

interface Setting {
  /** The most servers in each fleet. */
  readonly maxReplicas: number;
  readonly folder: string;
  /** The compiled game. */
  readonly program: string;
  readonly cleanUp: AsyncDisposableStack;
}

export class Region {
  readonly name: RegionName;
  readonly firstPort: number;
  /** From the matchmaker to this region's allocator. */
  readonly front: FaultyLink;
  /** From the other region to this region's allocator. */
  readonly back: FaultyLink;
  /** While it is set, players drop all datagrams to and from this region. */
  isDark = false;
  isDrained = false;
  /** Matches that players are in. */
  matches = 0;
  readonly #setting: Setting;
  readonly #cluster: RunningCluster;
  readonly #api: ReturnType<typeof connect>;

  private constructor(name: RegionName, setting: Setting, cluster: RunningCluster, links: [FaultyLink, FaultyLink]) {
    this.name = name;
    this.firstPort = PORTS[name];
    [this.front, this.back] = links;
    this.#setting = setting;
    this.#cluster = cluster;
    this.#api = setting.cleanUp.adopt(connect(cluster.dataDir, clock), ({ close }) => close());
  }

  /** Resolves when both buffers are Ready. Both allocators trust the client certificate of `eu`. */
  static async startBoth(setting: Setting): Promise<Regions> {
    const eu = await Region.#start("eu", setting);
    const us = await Region.#start("us", setting);
    copyFileSync(eu.file("ca.crt"), us.file("client-ca/eu.crt"));
    await Promise.all([eu.#install(us), us.#install(eu)]);
    return { eu, us };
  }

  static async #start(name: RegionName, setting: Setting): Promise<Region> {
    const { folder, cleanUp } = setting;
    const first = PORTS[name];
    const command = [
      ...START,
      ...["--no-quick-start", "--allocator-port=0", "--metrics-port=0", "--allocator-mtls"],
      "--allocator-client-permissions=*=read",
      ...[`--game-ports=${first}-${first + 499}`, `--sdk-ports=${first + 500}-${first + 1499}`],
    ];
    const cluster = cleanUp.use(await RunningCluster.start(command, join(folder, name)));
    const port = Number(new URL((await readEndpoints(cluster.dataDir))?.allocatorUrl ?? "").port);
    const link = async () => cleanUp.use(await FaultyLink.open(port));
    return new Region(name, setting, cluster, [await link(), await link()]);
  }

  /** One of the allocator's certificate files. */
  file(name: string): string {
    return join(this.#cluster.dataDir, "allocator", name);
  }

  get hasRoom(): boolean {
    return !this.isDark && !this.isDrained && this.matches < this.#setting.maxReplicas;
  }

  async servers(): Promise<readonly GameServer[]> {
    return (await this.#api.client.list(GAMESERVERS, { namespace: "default" })).items;
  }

  async releaseCrashingBuild(): Promise<void> {
    const patch = { spec: { template: this.#template(String(CRASH_AFTER_MS), "crash") } };
    await this.#api.client.patch(FLEETS, "default", FLEET, { type: "merge", patch });
  }

  /** The supervisor restarts it. */
  killControlPlane(): void {
    process.kill(this.#cluster.pid("control-plane"), "SIGKILL");
  }

  /** Runs `stadion drain`, which waits for the matches, and undoes it after `ms`. */
  async drainFor(ms: number): Promise<void> {
    const stadion = (...args: readonly string[]) =>
      promisify(execFile)(process.execPath, ["tools/stadion.mjs", "--data-dir", this.#cluster.dataDir, ...args], {
        cwd: ROOT,
      });
    this.isDrained = true;
    await Promise.all([stadion("drain", "--timeout", "30s"), clock.sleep(ms)]);
    await stadion("drain", "--undo");
    this.isDrained = false;
  }

  /** Cuts the region off from players, the matchmaker and the other region. It keeps running. */
  async goDarkFor(ms: number, other: Region): Promise<void> {
    const links = [this.front, this.back, other.back];
    this.isDark = true;
    for (const link of links) link.silence();
    await clock.sleep(ms);
    await Promise.all(links.map((link) => link.restore()));
    this.isDark = false;
  }

  #template(...args: readonly string[]) {
    const containers = [
      { name: "game", image: "game", command: [this.#setting.program], args: [String(LOAD_MS), ...args] },
    ];
    const ports = [{ name: "game", containerPort: 7654 }];
    return { spec: { ports, reuse: { maxMatches: 100 }, template: { spec: { containers } } } };
  }

  async #install(other: Region): Promise<void> {
    const create = (apiVersion: string, kind: string, plural: string, metadata: object, fields: object) =>
      this.#cluster.create(`/${apiVersion === "v1" ? "api" : "apis"}/${apiVersion}/namespaces/default/${plural}`, {
        ...{ apiVersion, kind, metadata },
        ...fields,
      });
    const encoded = (name: string): string => readFileSync(other.file(name), "base64");
    const data = { "tls.crt": encoded("client.crt"), "tls.key": encoded("client.key"), "ca.crt": encoded("ca.crt") };
    await create("v1", "Secret", "secrets", { name: other.name }, { data });
    for (const { name, back } of [this, other]) {
      const remote = name !== this.name && { secretName: name, allocationEndpoints: [`127.0.0.1:${back.port}`] };
      await create(
        "multicluster.agones.dev/v1",
        "GameServerAllocationPolicy",
        "gameserverallocationpolicies",
        { name, labels: { "topology.kubernetes.io/region": name } },
        { spec: { priority: 1, weight: 1, connectionInfo: { clusterName: name, namespace: "default", ...remote } } },
      );
    }
    await this.#cluster.create(`/api/v1/namespaces/${IMAGE_MAP_NAMESPACE}/configmaps`, {
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata: { name: IMAGE_MAP_NAME },
      data: imageMapData({ game: { command: [this.#setting.program] } }),
    });
    const strategy = { type: "RollingUpdate", canary: { steps: [{ weight: 25, minMatches: 20 }] } };
    const template = this.#template(String(MATCH_MS));
    await create("agones.dev/v1", "Fleet", "fleets", { name: FLEET }, { spec: { strategy, template } });
    const spec = {
      fleetName: FLEET,
      policy: { type: "Buffer", buffer: { bufferSize: BUFFER, maxReplicas: this.#setting.maxReplicas } },
      sync: { type: "FixedInterval", fixedInterval: { seconds: 1 } },
    };
    await create("autoscaling.agones.dev/v1", "FleetAutoscaler", "fleetautoscalers", { name: FLEET }, { spec });
    const isReady = ({ status }: GameServer): boolean => status?.state === "Ready";
    await until(async () => (await this.servers()).filter(isReady).length >= BUFFER, 60_000);
  }
}

/** The server names of the running processes of `program`. Linux only. */
export function runningGames(program: string): readonly string[] {
  return readdirSync("/proc").flatMap((pid) => {
    try {
      if (!readFileSync(`/proc/${pid}/cmdline`, "utf8").startsWith(`${program}\0`)) return [];
      return /(?:^|\0)HOSTNAME=([^\0]*)/.exec(readFileSync(`/proc/${pid}/environ`, "utf8"))?.[1] ?? [];
    } catch {
      return [];
    }
  });
}
