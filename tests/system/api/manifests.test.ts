/**
 * Manifests written for Kubernetes, on a real local cluster.
 * @module-tag slow
 */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import type { Event } from "#api/core/event.ts";
import type { Container, Pod, PodSpec } from "#api/core/pod.ts";
import { canSwitchUsers } from "#local-kube/node/process/switch-user.ts";
import { askUdp } from "#tests/process-harness/ask.ts";
import { useCluster } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { freePort } from "#tests/process-harness/free-port.ts";
import { fleet, IMAGE } from "#tests/process-harness/manifests.ts";

const cluster = useCluster("--no-quick-start");

const CORE = "/api/v1/namespaces/default";
const object = (apiVersion: string, kind: string, name: string, rest: object) => ({
  apiVersion,
  kind,
  metadata: { name },
  ...rest,
});
const sh = (script: string) => ({ command: ["sh", "-c", script] });
const NO_HEALTH = { health: { disabled: true } };

function server(name: string, container: Partial<Container>, spec: object = {}, pod: Partial<PodSpec> = {}): object {
  const template = { spec: { ...pod, containers: [{ name: "game", image: IMAGE, ...container }] } };
  return object("agones.dev/v1", "GameServer", name, {
    spec: { ports: [{ name: "game", containerPort: 7654 }], template, ...spec },
  });
}

/** A server that runs a script and then stays alive. */
const scripted = (
  name: string,
  script: string,
  container: Partial<Container> = {},
  pod: Partial<PodSpec> = {},
): object => server(name, { ...sh(`${script}; exec sleep 600`), ...container }, NO_HEALTH, pod);

/** Returns the warnings. */
async function apply(...items: readonly object[]): Promise<string> {
  const { code, err } = await cluster.tryStadion("apply -f -", {
    input: JSON.stringify({ apiVersion: "v1", kind: "List", items }),
  });
  expect(code, err).toBe(0);
  return err;
}

async function warnings(name: string): Promise<string> {
  const query = `fieldSelector=type=Warning,involvedObject.kind=GameServer,involvedObject.name=${name}`;
  const { items } = await cluster.get<{ items: readonly Event[] }>(`${CORE}/events?${query}`);
  return items.map(({ reason, message }) => `${reason}: ${message}`).join("\n");
}

const warned = (name: string, text: RegExp) => eventually(async () => expect(await warnings(name)).toMatch(text));
const podStatus = (name: string, status: object) =>
  eventually(async () => expect((await cluster.get<Pod>(`${CORE}/pods/${name}`)).status).toMatchObject(status));
const podReady = (name: string) => podStatus(name, { containerStatuses: [{ ready: true }] });
const remove = (name: string) =>
  cluster.ask({ method: "DELETE", path: `/apis/agones.dev/v1/namespaces/default/gameservers/${name}` });
const firstLine = (name: string) =>
  eventually(async () => {
    const log = readFileSync((await cluster.containers()).get(name)?.logFile ?? "", "utf8");
    expect(log).toContain("\n");
    return log.slice(0, log.indexOf("\n"));
  });

describe.concurrent("on the local cluster", () => {
  it("a probe reaches the host port when the container also declares the port", async () => {
    const ports = [{ containerPort: 7654, protocol: "TCP" }] as const;
    const readinessProbe = { tcpSocket: { port: 7654 }, periodSeconds: 1 };
    expect(await apply(server("declared", { args: ["--tcp"], ports, readinessProbe }, { ports }))).toBe("");
    await podReady("declared");
  });

  it("a game that ignores its host port gets a warning", async () => {
    await apply(server("fixed", { env: [{ name: "PORT", value: String(await freePort()) }] }));
    await warned("fixed", /PortNotListening: .*\$\(PORT\)/);
    expect(await cluster.stadion("status")).toMatch(/GameServer default\/fixed: .*\$\(PORT\)/);
  });

  it("portPolicy None passes the container port to the game", async () => {
    const port = await freePort();
    await apply(
      server(
        "none",
        { env: [{ name: "PORT", value: "$(STADION_PORT_GAME)" }] },
        { ports: [{ name: "game", portPolicy: "None", containerPort: port }] },
      ),
      server("none-port", sh("echo $PORT; exec sleep 600"), {
        ...NO_HEALTH,
        ports: [{ portPolicy: "None", containerPort: 7654 }],
      }),
    );
    await cluster.server("none");
    expect(await askUdp({ address: "127.0.0.1", port }, "hello")).toContain("hello");
    expect(await firstLine("none-port")).toBe("7654");
    expect(await cluster.stadion("status")).not.toContain("default/none");
  });

  it("postStart runs after the start, and preStop before SIGTERM", async () => {
    const file = join(cluster.home, "hooks");
    const lifecycle = {
      postStart: { exec: sh('echo postStart >>"$OUT"') },
      preStop: { exec: sh('sleep 0.1; echo preStop >>"$OUT"') },
    };
    await apply(
      scripted("hooks", `trap 'echo TERM >>"$OUT"; exit' TERM; echo up; sleep 600 & wait`, {
        lifecycle,
        env: [{ name: "OUT", value: file }],
      }),
    );
    await Promise.all([podReady("hooks"), firstLine("hooks")]);
    await remove("hooks");
    await eventually(() => expect(readFileSync(file, "utf8")).toBe("postStart\npreStop\nTERM\n"));
  });

  it("a failed postStart hook stops the server, and a preStop hook cannot outlast the grace period", async () => {
    const lifecycle = { postStart: { exec: sh("echo no map; exit 3") }, preStop: { sleep: { seconds: 600 } } };
    await apply(scripted("bad-hook", ":", { lifecycle }, { terminationGracePeriodSeconds: 1 }));
    await warned("bad-hook", /FailedPostStartHook: .*code 3: no map/);
    await cluster.server("bad-hook", "Unhealthy");
  });

  it("an exec probe decides health, with a warning that it replaces the SDK check", async () => {
    const livenessProbe = {
      exec: { command: ["test", "$(HOSTNAME)", "!=", "probed"] },
      failureThreshold: 1,
      timeoutSeconds: 60,
    };
    expect(await apply(server("probed", { ...sh("exec sleep 600"), livenessProbe }))).toContain(
      "spec.health has no effect",
    );
    await cluster.server("probed", "Unhealthy");
  });

  it("a server starts with warnings when its command, workingDir and probe paths exist only in the image", async () => {
    const readinessProbe = { exec: { command: ["/image/check"] }, timeoutSeconds: 60 };
    await apply(server("paths", { command: ["/image/run"], workingDir: "/image", readinessProbe }));
    await cluster.server("paths");
    await podReady("paths");
    for (const text of [/command "\/image\/run"/, /workingDir "\/image"/, /skipping.*\/image\/check/])
      await warned("paths", text);
    expect(await cluster.stadion("status")).toContain('workingDir "/image"');
  });

  it("an unmapped image shows in the server's events", async () => {
    await apply(server("unmapped", { image: "example/unmapped" }));
    await warned("unmapped", /stadion --data-dir \S+ images add example\/unmapped/);
  });

  it("activeDeadlineSeconds fails the Pod", async () => {
    await apply(scripted("deadline", ":", {}, { activeDeadlineSeconds: 2 }));
    await podStatus("deadline", { phase: "Failed", reason: "DeadlineExceeded" });
    await cluster.server("deadline", "Unhealthy");
  });

  it("stdin stays open, and ephemeral-storage does not block scheduling", async () => {
    await apply(
      scripted("console", "timeout 0.2 cat; echo $?", {
        stdin: true,
        resources: { requests: { "ephemeral-storage": "1Gi" } },
      }),
    );
    expect(await firstLine("console")).toBe("124");
  });

  it("a server starts once its missing Secret is created", async () => {
    await apply(
      scripted("late", "echo $KEY", {
        env: [{ name: "KEY", valueFrom: { secretKeyRef: { name: "late", key: "key" } } }],
      }),
    );
    await warned("late", /secret "late" not found/);
    await apply(object("v1", "Secret", "late", { stringData: { key: "open" } }));
    expect(await firstLine("late")).toBe("open");
  });

  it("a requested SDK port is used if it is free, and otherwise produces a SdkPortUnavailable warning", async () => {
    const httpPort = await freePort();
    const asking = (name: string) =>
      server(name, sh("echo $AGONES_SDK_HTTP_PORT; exec sleep 600"), { ...NO_HEALTH, sdkServer: { httpPort } });
    await apply(asking("sdk-first"));
    expect(await firstLine("sdk-first")).toBe(String(httpPort));
    await apply(asking("sdk-second"));
    await warned("sdk-second", /SdkPortUnavailable/);
    expect(await (await fetch(`http://127.0.0.1:${httpPort}/gameserver`)).text()).toContain("sdk-first");
  });

  it.for([undefined, 4321])("volumes are per-Pod folders (runAsUser %s)", async (runAsUser) => {
    const name = `volumes-${runAsUser}`;
    const volumes = [
      { name: "maps", configMap: { name } },
      { name: "keys", secret: { secretName: name, defaultMode: 0o400, items: [{ key: "key", path: "a/b" }] } },
      { name: "work", emptyDir: {} },
    ];
    const volumeMounts = volumes.map((volume) => ({ name: volume.name, mountPath: `/${volume.name}` }));
    const init = {
      name: "init",
      image: IMAGE,
      volumeMounts,
      ...sh("cat $STADION_VOLUME_MAPS/* $STADION_VOLUME_KEYS/a/b >$STADION_VOLUME_WORK/all"),
    };
    const atApply = await apply(
      object("v1", "ConfigMap", name, { data: { a: "text," }, binaryData: { b: btoa("binary,") } }),
      object("v1", "Secret", name, { stringData: { key: "secret" } }),
      scripted(
        name,
        "touch $PWD/own; cd $STADION_VOLUME_WORK; echo `cat all` `id -u` $PWD",
        { volumeMounts },
        { volumes, initContainers: [init], securityContext: { runAsUser } },
      ),
    );
    expect(atApply.match(/(?<=mounted at )\/\w+/g)).toEqual(["/maps", "/keys"]);
    expect(atApply.includes("runAsUser")).toBe(runAsUser !== undefined && !canSwitchUsers());
    const [content, uid, folder = ""] = (await firstLine(name)).split(" ");
    expect([content, Number(uid), existsSync(folder)]).toEqual([
      "text,binary,secret",
      (canSwitchUsers() && runAsUser) || process.getuid?.(),
      true,
    ]);
    await warned(name, /NotSupported: .*STADION_VOLUME_MAPS/);
    await remove(name);
    await eventually(() => expect(existsSync(folder)).toBe(false));
  });

  it("warns about a volume item whose path is outside the volume", async () => {
    const volumes = [
      { name: "maps", configMap: { name: "none", optional: true, items: [{ key: "a", path: "../a" }] } },
    ];
    await apply(scripted("outside", ":", { volumeMounts: [{ name: "maps", mountPath: "/maps" }] }, { volumes }));
    await warned("outside", /path "..\/a" must be relative/);
  });

  it("RBAC objects and workloads are stored with a warning", async () => {
    const template = { spec: { containers: [{ name: "web", image: "web" }] } };
    const atApply = await apply(
      object("rbac.authorization.k8s.io/v1", "Role", "games:read", { rules: [{ verbs: ["list"] }] }),
      object("apps/v1", "Deployment", "lobby", { spec: { selector: {}, template } }),
    );
    expect(atApply.match(/\w+(?= objects are stored)/g)).toEqual(["Role", "Deployment"]);
    expect(await cluster.stadion("status")).toContain("Warning: Deployment default/lobby");
  });

  it("an autoscaler reaches the Pod behind a Service", async () => {
    const containerPort = await freePort();
    const program = `http.createServer(async (request, response) => {
      const { uid } = (await require("stream/consumers").json(request)).request;
      response.end(JSON.stringify({ response: { uid, scale: true, replicas: 1 } }));
    }).listen(${containerPort}, "127.0.0.1")`;
    const labels = { app: "scaler" };
    const container = {
      name: "web",
      image: IMAGE,
      command: [process.execPath, "-e", program],
      ports: [{ name: "web", containerPort }],
    };
    await apply(
      JSON.parse(fleet("scaled", { replicas: 0 })),
      { apiVersion: "v1", kind: "Pod", metadata: { name: "scaler", labels }, spec: { containers: [container] } },
      object("v1", "Service", "scaler", { spec: { selector: labels, ports: [{ port: 8000, targetPort: "web" }] } }),
      object("autoscaling.agones.dev/v1", "FleetAutoscaler", "scaled", {
        spec: {
          fleetName: "scaled",
          policy: { type: "Webhook", webhook: { service: { name: "scaler", namespace: "default", path: "scale" } } },
          sync: { type: "FixedInterval", fixedInterval: { seconds: 1 } },
        },
      }),
    );
    await eventually(async () => expect((await cluster.fleet("scaled")).spec.replicas).toBe(1));
  });

  it.for(["ephemeralcontainers", "portforward"])("%s is rejected with an explanation", async (subresource) => {
    expect(await cluster.ask({ method: "POST", path: `${CORE}/pods/any/${subresource}` })).toMatchObject({
      code: 400,
      body: { message: expect.stringContaining("not supported on the local cluster") },
    });
  });
});
