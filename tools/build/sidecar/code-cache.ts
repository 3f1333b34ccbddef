/** Creates the sidecar's code cache by serving one game until it is Ready, so that the cache holds only code that a start needs. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { createServer, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { SIDECAR_FLAGS } from "./command.ts";
import { FREE_PORTS, portsOf, startGame } from "./game.ts";

const TIMEOUT_MS = 120_000;

/** Writes the cache into `folder`, which holds the bundles. It fits only the given Node.js executable. */
export async function writeCodeCache(folder: string, node: string): Promise<void> {
  using scratch = mkdtempDisposableSync(join(tmpdir(), "stadion-code-cache-"));
  const written = Promise.withResolvers<void>();
  await using api = apiServer(written.resolve).listen(0, "127.0.0.1");
  await once(api, "listening");
  const env = {
    GAMESERVER_NAME: "game",
    POD_NAMESPACE: "default",
    STATE_FILE: join(scratch.path, "state.json"),
    KUBECONFIG: join(scratch.path, "kubeconfig"),
  };
  writeFileSync(env.KUBECONFIG, kubeconfig(`http://127.0.0.1:${(api.address() as AddressInfo).port}`));
  using sidecar = spawn(node, [...SIDECAR_FLAGS, join(import.meta.dirname, "record-cache.ts"), ...FREE_PORTS], {
    cwd: folder,
    env,
    stdio: ["ignore", "pipe", "inherit"],
    timeout: TIMEOUT_MS,
    killSignal: "SIGKILL",
  });
  const exited = once(sidecar, "exit");
  const ports = await portsOf(sidecar.stdout);
  for (const protocol of ["grpc", "rest"] as const) {
    using game = await startGame(ports, protocol);
    await game.probe();
    await Promise.race([written.promise, exited]);
  }
  sidecar.kill();
  const [code, signal] = await exited;
  if (code !== 0) throw new Error(`Cannot create the code cache: the sidecar ended with ${code ?? signal}`);
}

function kubeconfig(server: string): string {
  const contexts = [{ name: "build", context: { cluster: "build" } }];
  return JSON.stringify({ clusters: [{ name: "build", cluster: { server } }], contexts, "current-context": "build" });
}

/** Serves one GameServer, which any patch makes Ready. Calls `onPatch` after responding to one. */
function apiServer(onPatch: () => void): Server {
  const gameServer = (resourceVersion: string, state: string) => ({
    apiVersion: "agones.dev/v1",
    kind: "GameServer",
    metadata: { name: "game", namespace: "default", uid: "1", resourceVersion, labels: { fleet: "game" } },
    spec: { health: { initialDelaySeconds: 60, periodSeconds: 60, failureThreshold: 3 } },
    status: { state, address: "127.0.0.1", ports: [{ name: "default", port: 7000 }] },
  });
  const ready = gameServer("2", "Ready");
  let watch: ServerResponse | undefined;
  return createServer(({ method, url = "" }, response) => {
    if (url.includes("watch=")) {
      watch = response;
      response.flushHeaders();
    } else if (method === "GET") {
      response.end(JSON.stringify({ metadata: { resourceVersion: "1" }, items: [gameServer("1", "Scheduled")] }));
    } else if (url.includes("/events")) {
      response.end(JSON.stringify({ metadata: { name: "event", resourceVersion: "3" } }));
    } else {
      watch?.write(`${JSON.stringify({ type: "MODIFIED", object: ready })}\n`);
      response.end(JSON.stringify(ready), onPatch);
    }
  });
}
