/** The browser game's guide, with its own commands and manifests, and Chromium as the players. */
import { globSync, mkdtempDisposableSync, readFileSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Browser } from "playwright-core";
import { afterAll, beforeAll, expect, test } from "vitest";
import { GAMESERVERS } from "#api/agones/resources.ts";
import type { Pod } from "#api/core/pod.ts";
import { PODS } from "#api/core/resources.ts";
import { runOf } from "#rules/gameserver/reuse.ts";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import {
  BROWSER_GAME,
  guideCommands,
  Players,
  presentTicket,
  REFUSED,
  servedCertificate,
  writeCertificate,
} from "#tests/process-harness/browser-game.ts";
import { startChromium } from "#tests/process-harness/chromium.ts";
import { NGINX } from "#tests/process-harness/nginx.ts";
import { createLayer, type Image } from "../../../tools/images/archive.ts";
import { executableFiles, runtimeFiles } from "../../../tools/images/images.ts";
import { ROOT } from "../../../tools/images/programs.ts";
import { PodCluster } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { mtlsAllocator, serversOf, untilReady } from "../pod-cluster/games.ts";
import { loadImages } from "../pod-cluster/start.ts";

const REGISTRY = "localhost/games";
const LEVEL = "pod-security.kubernetes.io/enforce";

const cluster = await PodCluster.connect();
const resources = new AsyncDisposableStack();
/** The reader's working directory. */
const folder = resources.use(mkdtempDisposableSync(join(tmpdir(), "stadion-browser-"))).path;
let browser: Browser;
let address: string;

const sh = (script: string): Promise<string> =>
  cluster.run(["bash", "-e", "-o", "pipefail", "-c", `cd ${folder}; REGISTRY=${REGISTRY}\n${script}`]);
const meet = (): Promise<Players> => Players.meet(browser, `https://${address}`);
const proxyPods = async (): Promise<readonly Pod[]> =>
  (await cluster.client.list(PODS, { labelSelector: "app=four-proxy" })).items;
const applyRelease = (): Promise<string> =>
  sh(`sed "s|example.com/four:1|$REGISTRY/four:2|" examples/browser-game/kubernetes/fleet.yaml | kubectl apply -f -`);
const scale = (replicas: number): Promise<string> => cluster.kubectl("scale", "fleet/four", `--replicas=${replicas}`);

/** The cluster cannot pull images. These have what the Dockerfile copies and installs, and Debian's nginx and shell. */
function standInImages(): Image[] {
  const copies = readFileSync(join(BROWSER_GAME, "Dockerfile"), "utf8").match(/(?<=^COPY )\S+/gm) ?? [];
  const sources = globSync(
    [...copies, "node_modules/ws"].map((path) => `${path}/**`),
    { cwd: ROOT },
  ).filter((path) => statSync(join(ROOT, path)).isFile());
  const runtime = createLayer(runtimeFiles());
  const game = createLayer(new Map(sources.map((path) => [`/${path}`, readFileSync(join(ROOT, path))])));
  const manifest = readFileSync(join(BROWSER_GAME, "kubernetes", "proxy.yaml"), "utf8");
  const proxy: Image = {
    name: /image: (\S+)/.exec(manifest)![1]!,
    layers: [
      runtime,
      createLayer(executableFiles(NGINX ?? "nginx", "/usr/local/bin/nginx")),
      createLayer(executableFiles("/bin/sh", "/usr/local/bin/sh")),
    ],
    entrypoint: [],
    stopSignal: "SIGQUIT",
  };
  // The players wait for rollouts between their moves.
  const release = { layers: [runtime, game], entrypoint: [], user: "1000:1000", env: ["TURN_SECONDS=1800"] };
  return [proxy, ...[1, 2].map((tag) => ({ ...release, name: `${REGISTRY}/four:${tag}` }))];
}

beforeAll(async () => {
  await cluster.reset();
  resources.defer(() => cluster.reset());
  await loadImages(cluster.sandbox, standInImages());
  await cluster.install("stadion.allocator.tokens.enabled=true", "agones.ping.install=false");
  await cluster.kubectl("label", "namespace/default", `${LEVEL}=restricted`, "--overwrite");
  resources.defer(async () => {
    await cluster.kubectl("label", "namespace/default", `${LEVEL}-`);
    await sh("kubectl delete --ignore-not-found service/four{,-matchmaker,-proxy} configmap/four-proxy");
  });

  const token = await startCommand(`--kubeconfig ${cluster.sandbox.path("kubeconfig")} token create four -n default`)
    .ended;
  writeFileSync(join(folder, "ca.crt"), (await cluster.secret("allocator-tls-ca"))["tls-ca.crt"]!);
  await writeCertificate(folder, "first");
  symlinkSync(join(ROOT, "examples"), join(folder, "examples"));
  const commands = guideCommands("On Kubernetes").filter((block) => !block.startsWith("docker "));
  await sh(`TOKEN=${token.out.trim()}\n${commands.join("")}`);

  // The cluster has no load balancer.
  address = await cluster.kubectl("get", "service/four-proxy", "--output=jsonpath={.spec.clusterIP}");
  await untilReady(cluster, "four", 3);
  await mtlsAllocator(cluster);
  await retry(() => sh(`curl --insecure --fail --max-time 3 https://${address}`));
  browser = resources.use(await startChromium());
});
afterAll(() => resources.disposeAsync());

test("a match keeps its connections through a release, a renewal, a reload and new proxy Pods", async () => {
  await using players = await meet();
  const { name } = await players.match();
  expect(players.connections).toEqual(Array(2).fill(`wss://${address}/play/${name}`));
  const { spec } = await cluster.client.get(PODS, "default", name);
  expect(spec.containers.flatMap(({ ports = [] }) => ports)).toEqual([{ containerPort: 7654, protocol: "TCP" }]);
  await players.move();

  await applyRelease();
  await writeCertificate(folder, "second");
  await sh(
    "kubectl create secret tls four-tls --cert tls.crt --key tls.key --dry-run=client -o yaml | kubectl replace -f -",
  );
  for (const { metadata, status } of await proxyPods()) {
    await retry(async () => expect(await servedCertificate(status?.podIP ?? "", 8443)).toBe("second"));
    await sh(`kubectl exec ${metadata.name} -- nginx -e stderr -c /config/nginx.conf -s reload`);
  }
  await players.move();

  const old = await proxyPods();
  await sh("kubectl rollout restart deployment/four-proxy; kubectl rollout status deployment/four-proxy");
  // An old Pod stops listening when it gets its stop signal, and is removed if it has no players.
  for (const { metadata, status } of old)
    await retry(async () => {
      if ((await proxyPods()).some((pod) => pod.metadata.name === metadata.name))
        await expect(servedCertificate(status?.podIP ?? "", 8443)).rejects.toThrow(/ECONNREFUSED/);
    });
  await players.move();

  await retry(async () => {
    const others = (await serversOf(cluster, "four")).filter(({ metadata }) => metadata.name !== name);
    const shown = others.map(({ spec, status }) => `${spec.template.spec?.containers[0]?.image} ${status?.state}`);
    expect(shown).toEqual(Array(2).fill(`${REGISTRY}/four:2 Ready`));
  });
  await using newcomers = await meet();
  await newcomers.finish();
  await players.finish();
  expect(players.connections, "nobody had to reconnect").toHaveLength(2);
  await retry(async () => expect(await proxyPods(), "the old Pods end with their matches").toHaveLength(2), 60_000);
  await retry(() => expect(cluster.client.get(PODS, "default", name)).rejects.toThrow(/not found/));
});

test("a reused server needs no change to a Service, and refuses the last match's ticket", async () => {
  await scale(1);
  const [server] = await untilReady(cluster, "four", 1);
  await retry(() => sh("[ $(kubectl get pods -l app=four -o name | wc -l) = 1 ]"));
  const versions = () => sh("kubectl get services,endpointslices -o jsonpath='{.items[*].metadata.resourceVersion}'");
  await using players = await meet();
  const before = await versions();
  const first = await players.match();
  await players.finish();
  await players.playAgain();

  const reused = await cluster.client.get(GAMESERVERS, "default", (await players.match()).name);
  expect([reused.metadata.uid, runOf(reused)]).toEqual([server?.metadata.uid, runOf(server!) + 1]);
  expect(await presentTicket(players.connections[0]!, first.ticket)).toBe(REFUSED);
  await players.finish();
  expect(players.connections, "each connection succeeded at the first try").toHaveLength(4);
  expect(await versions()).toBe(before);
});

test("a match goes on after the proxy has crashed", async () => {
  await using players = await meet();
  await players.move();
  for (const pod of await proxyPods()) cluster.killContainer(pod);
  await retry(() => expect(players.connections.length).toBeGreaterThan(2));
  await players.finish();
});

test("a visitor reaches no other port or Service", async () => {
  const name = (await untilReady(cluster, "four", 1))[0]?.metadata.name;
  const ask = (path: string, host = address): Promise<string> =>
    sh(
      `curl --insecure --silent --path-as-is -o /dev/null -w '%{http_code}' -H 'Host: ${host}' 'https://${address}${path}'`,
    );
  const allocator = "agones-allocator.agones-system.svc.cluster.local";
  // The game refuses a request that is no WebSocket handshake with 426, and the matchmaker an unknown path with 404.
  expect([await ask(`/play/${name}`), await ask(`/play/${name}`, allocator)]).toEqual(["426", "426"]);
  expect(await ask("/play/four-matchmaker")).toBe("502");
  for (const port of [8080, 9358]) {
    const sidecar = `${name}.four.default.svc.cluster.local:${port}`;
    expect([await ask(`/play/${sidecar}/healthz`), await ask("/healthz", sidecar)]).toEqual(["404", "404"]);
  }
  expect(await ask(`/play/${allocator}%2f`)).toBe("404");
});

test("the proxy sees the address of a client that arrives through a node", async () => {
  const nodePort = await cluster.kubectl("get", "service/four-proxy", "--output=jsonpath={.spec.ports[0].nodePort}");
  const [client] = (await cluster.client.list(PODS, { labelSelector: "app=four-matchmaker" })).items;
  const { hostIP, podIP = "" } = client?.status ?? {};
  const node = (pod: Pod | undefined, script: string): Promise<string> =>
    cluster.kubectl("exec", pod?.metadata.name ?? "", "--", "node", "-e", script);
  const isSeen = async (): Promise<boolean> => {
    // nginx closes first, so its side of the connection stays in the kernel's table for a minute.
    const port = await node(
      client,
      `const s = net.connect(${nodePort}, "${hostIP}", () => console.log(s.localPort.toString(16))); s.resume().write("GET /\\n")`,
    );
    const ip = Buffer.from(podIP.split(".").map(Number).reverse()).toString("hex");
    const tables = (await proxyPods()).map((pod) => node(pod, 'console.log(fs.readFileSync("/proc/net/tcp", "utf8"))'));
    return (await Promise.all(tables)).join().toLowerCase().includes(`${ip}:${port.trim()}`);
  };
  await retry(async () => expect(await isSeen()).toBe(true), 30_000);
  await cluster.kubectl("patch", "service/four-proxy", '--patch={"spec":{"externalTrafficPolicy":"Cluster"}}');
  await retry(async () => expect(await isSeen(), "with the default policy").toBe(false), 30_000);
});

test("a server is not Ready until its name resolves", async () => {
  await sh("kubectl delete service/four");
  await scale(2);
  const name = await retry(async () => {
    const waiting = (await serversOf(cluster, "four")).find(({ status }) => status?.state === "Scheduled");
    expect(await cluster.kubectl("logs", waiting?.metadata.name ?? "none")).toContain("Waiting for");
    return waiting?.metadata.name;
  });
  await expect(sh(`kubectl wait gs/${name} --for=jsonpath='{.status.state}'=Ready --timeout=5s`)).rejects.toThrow(
    /timed out/,
  );

  await applyRelease();
  await untilReady(cluster, "four", 3);
  const matches = [];
  for (let count = 0; count < 3; count++) matches.push(resources.use(await meet()));
  expect(matches.flatMap(({ connections }) => connections)).toHaveLength(6);
});
