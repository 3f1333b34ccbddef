/** @module-tag extra */
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { noServer } from "#allocation/failure.ts";
import { type Allocate, allocated, refused } from "#allocation/outcome.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { FLEETS as FLEET_TYPE, GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { CUSTOM_RESOURCE_DEFINITIONS, NAMESPACES, PODS } from "#api/core/resources.ts";
import { parseJson } from "#api/meta/json.ts";
import { notFound } from "#api/meta/status.ts";
import { allocationGroup } from "#extensions/allocation-group.ts";
import { resolveCommand } from "#local/resolve-command.ts";
import { loadImages } from "#operations/images.ts";
import { type AllocationResult, allocationResponse } from "#rules/allocation/response.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { fleetManifest, gameServer, openCommandLine } from "#tests/cli-harness/command-line.ts";
import { useEmptyFolder } from "#tests/cli-harness/empty-folder.ts";
import { gates } from "#tests/controller-harness/embedded-api.ts";
import { withEntrySteps } from "#tests/controller-harness/entry-steps.ts";

const FLEETS = "/apis/agones.dev/v1/namespaces/default/fleets";

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "stadion-commands-"));
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

function file(name: string, object: object): string {
  writeFileSync(join(folder, name), JSON.stringify(object));
  return join(folder, name);
}

describe("allocate", () => {
  /** A cluster in which every allocation has the given result. */
  function withResult(result: AllocationResult) {
    const clock = new FakeClock();
    const allocate: Allocate = async (request) =>
      result.state === "Allocated"
        ? allocated(allocationResponse(request, result, gates))
        : refused(noServer(result.state));
    return openCommandLine({ groups: [allocationGroup({ allocate: withEntrySteps(allocate, clock), gates, clock })] });
  }
  const ALLOCATION = { apiVersion: "allocation.agones.dev/v1", kind: "GameServerAllocation" };
  const configMap = { apiVersion: "v1", kind: "ConfigMap", metadata: { name: "c" } };
  const taken: GameServer = {
    ...gameServer("arena-1"),
    status: { state: "Allocated", address: "192.0.2.7", nodeName: "n", ports: [{ name: "default", port: 7001 }] },
  };

  test("prints the server's address in the requested format", { tags: "main" }, async () => {
    const { run } = await withResult({ state: "Allocated", gameServer: taken });
    const { code, out, err } = await run("allocate arena");
    expect({ code, err }).toEqual({ code: 0, err: "" });
    expect(out.split("\n").map((line) => line.split(/ {2,}/))).toEqual([
      ["NAME", "ADDRESS", "PORTS", "NODE"],
      ["arena-1", "192.0.2.7", "default:7001", "n"],
    ]);
    expect((await run("allocate -o name")).out).toBe("gameservers/arena-1");
    expect(parseJson((await run("allocate arena -o json")).out)).toMatchObject({
      spec: { selectors: [{ matchLabels: { "agones.dev/fleet": "arena" } }] },
      status: { state: "Allocated", gameServerName: "arena-1" },
    });
  });

  test("applying a GameServerAllocation gives the same output and exit codes", async () => {
    const manifest = file("allocation.json", { ...ALLOCATION, metadata: {}, spec: {} });
    const found = await withResult({ state: "Allocated", gameServer: taken });
    expect((await found.run(`apply -f ${manifest}`)).out).toMatch(/^NAME .*\narena-1 +192\.0\.2\.7/);
    const none = await withResult({ state: "UnAllocated" });
    expect(await none.run(`apply -f ${manifest}`)).toEqual({
      code: 4,
      out: "",
      err: "error: UnAllocated: no server could be allocated in namespace default",
    });
    const several = await none.run(`apply -f ${file("a.json", configMap)} -f ${manifest} -f ${manifest}`);
    expect(several).toMatchObject({ code: 4, out: "configmaps/c created" });
    expect(several.err.match(/UnAllocated/g)).toHaveLength(2);
  });

  test("exits with 4 when no server is available, and reports whether the fleet exists", async () => {
    const { run, server, dataDir } = await withResult({ state: "UnAllocated" });
    await server.make(FLEETS, fleetManifest("arena", 0));
    expect(await run("allocate arena")).toEqual({
      code: 4,
      out: "",
      err: `error: UnAllocated: no server of fleet arena could be allocated in namespace default
Cause: Empty buffer. Fleet arena is scaled to zero.
It has no autoscaler. To add servers:
  npx stadion --data-dir ${dataDir} scale fleet arena --replicas 1`,
    });
    await server.make(FLEETS, fleetManifest("starting", 1));
    expect((await run("allocate starting")).err).toContain("has no Ready server: 0 in use and 1 starting");
    expect((await run("allocate nope")).err).toContain("has no fleet nope. It has arena, starting.");
    expect((await run("allocate")).err).toMatch(
      /^error: UnAllocated: no server could be .*\nCause: .* Fleet starting /,
    );
  });

  test("-f accepts a GameServerAllocation and rejects other manifests", async () => {
    const { run } = await withResult({ state: "Allocated", gameServer: taken });
    const request = { apiVersion: "allocation.agones.dev/v1", kind: "GameServerAllocation", metadata: {}, spec: {} };
    expect((await run(`allocate -f ${file("a.json", request)} -o name`)).code).toBe(0);
    const other = file("b.json", { apiVersion: "v1", kind: "Pod" });
    expect(await run(`allocate -f ${other}`)).toMatchObject({
      code: 2,
      err: `error: ${other} must contain exactly one GameServerAllocation of allocation.agones.dev/v1`,
    });
    expect((await run(`allocate arena -f ${other}`)).code).toBe(2);
  });
});

describe("logs", () => {
  const pod = (name: string) => ({
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name, namespace: "default" },
    spec: { nodeName: "n", containers: [{ name: "game", image: "i" }] },
  });

  test("prints the server's output, including an unterminated last line", { tags: "main" }, async () => {
    const { run, client } = await openCommandLine({
      podLogs: { open: async () => chunks("on", "e\ntw", "o\n", "three") },
    });
    await client.create(PODS, pod("a"));
    expect(await run("logs a")).toEqual({ code: 0, out: "one\ntwo\nthree", err: "" });
    for (const name of ["gameservers/a", "gs/a", "pod/a", "gameserver.agones.dev/a"])
      expect((await run(`logs ${name}`)).out).toBe("one\ntwo\nthree");
  });

  test("prints the output of all servers that match a selector, prefixing each line with its server's name", async () => {
    const { run, client } = await openCommandLine({
      podLogs: {
        open: async ({ pod, ended }) => {
          if (ended) throw notFound("", "pods", pod);
          return chunks(`${pod} is up\n`, "over");
        },
      },
    });
    for (const name of ["a", "b", "c"]) {
      await client.create(GAMESERVERS, gameServer(name, { mode: name === "c" ? "other" : "duel" }));
      if (name !== "b") await client.create(PODS, pod(name));
    }
    expect(await run("logs -l mode=duel")).toMatchObject({
      code: 1,
      out: "[a] a is up\n[a] over",
      err: expect.stringMatching(/^error: .*game server b has no process/),
    });
    expect((await run("logs -l mode=other -f")).out).toBe("[c] c is up\n[c] over");
    expect(await run("logs -l mode=none")).toMatchObject({ code: 0, out: "", err: expect.stringContaining("No ") });
    for (const wrong of ["logs", "logs a -l mode=duel"]) expect((await run(wrong)).code).toBe(2);
  });

  test("passes -c, --previous and --tail to the log request", async () => {
    const asked: object[] = [];
    const { run, client } = await openCommandLine({
      podLogs: {
        open: async ({ signal: _, ...request }) => {
          asked.push(request);
          return chunks("x\n");
        },
      },
    });
    await client.create(PODS, pod("a"));
    await run("logs a -c game --previous --tail 3");
    expect(asked).toEqual([expect.objectContaining({ container: "game", previous: true, tailLines: 3 })]);
    expect(await run("logs a --tail some")).toMatchObject({
      code: 2,
      err: expect.stringContaining("a non-negative integer"),
    });
  });

  test("explains why a server has no process, and reports a server that is gone", async () => {
    const { dataDir, run, client } = await openCommandLine();
    await client.create(GAMESERVERS, gameServer("a"));
    expect(await run("logs a")).toEqual({
      code: 1,
      out: "",
      err: `error: game server a has no process (state PortAllocation): run "npx stadion --data-dir ${dataDir} get events -n default" for details`,
    });
    const byHand = gameServer("b");
    const annotations = { "agones.dev/dev-address": "127.0.0.1" };
    const ports = [{ name: "default", portPolicy: "Static" as const, hostPort: 7001 }];
    await client.create(GAMESERVERS, {
      ...byHand,
      metadata: { ...byHand.metadata, annotations },
      spec: { ...byHand.spec, ports },
    });
    expect((await run("logs b")).err).toBe(
      'error: game server b was started manually, for example with "npx stadion dev": its output is in the terminal where it runs',
    );
    expect((await run("logs nope -n other")).err).toBe(
      `error: game server nope not found in namespace other (no log is kept under that name): run "npx stadion --data-dir ${dataDir} get gameservers -n other" to list game servers`,
    );
  });
});

describe("images", () => {
  test("are added, listed and removed", { tags: "main" }, async () => {
    const { dataDir, run } = await openCommandLine();
    expect((await run("images list")).err).toContain("No images are mapped");
    expect(await run(["images", "add", "game:1", "--", "/bin/cat", "server.js", "$(PORT)"])).toMatchObject({
      code: 0,
      out: "game:1 now runs /bin/cat server.js '$(PORT)'",
    });
    await run("images add other -- /bin/sh");
    expect((await run("images list")).out.split("\n").map((line) => line.split(/ {2,}/))).toEqual([
      ["IMAGE", "COMMAND"],
      ["game:1", "/bin/cat server.js '$(PORT)'"],
      ["other", "/bin/sh"],
    ]);
    expect(parseJson((await run("images list -o json")).out)).toMatchObject({
      "game:1": { command: ["/bin/cat", "server.js", "$(PORT)"], cwd: process.cwd() },
    });
    expect((await run("images remove game:1")).out).toBe("game:1 is no longer mapped");
    expect(await run("images remove game:1")).toEqual({
      code: 1,
      out: "",
      err: `error: image game:1 is not mapped: run "npx stadion --data-dir ${dataDir} images list" to see the mappings`,
    });
  });

  test("mapping a name to another command warns that no rollout follows", async () => {
    const { run } = await openCommandLine();
    expect((await run("images add game -- /bin/sh 41")).err).toBe("");
    expect((await run("images add game -- /bin/sh 41")).err).toBe("");
    expect((await run("images add game:42 -- /bin/sh 42")).err).toBe("");
    expect(await run("images add game -- /bin/sh 42")).toMatchObject({
      code: 0,
      err: expect.stringContaining("starts no rollout"),
    });
  });

  test("a command that cannot be run is rejected before it is mapped", async () => {
    const { run } = await openCommandLine();
    const { code, err } = await run(`images add game -- ${folder}/none`);
    expect({ code, err }).toEqual({ code: 2, err: `error: ${folder}/none does not exist` });
    expect((await run("images list")).out).toBe("");
  });
});

describe("command resolution", () => {
  const path = () => `${folder}/none:${folder}:/bin`;
  const resolved = (command: readonly string[]) => resolveCommand(command, path());
  const errorOf = (command: readonly string[]) => {
    try {
      resolved(command);
    } catch (error) {
      return (error as Error).message;
    }
  };

  test("makes a relative path absolute, and looks up a bare name in PATH", () => {
    writeFileSync(join(folder, "game"), "");
    chmodSync(join(folder, "game"), 0o755);
    expect(resolved([join(folder, "x", "..", "game"), "a", "./b"])).toEqual([join(folder, "game"), "a", "./b"]);
    expect(resolved(["./node_modules/.bin/node"])).toEqual([join(process.cwd(), "node_modules/.bin/node")]);
    expect(resolved(["game", "a"])).toEqual([join(folder, "game"), "a"]);
  });

  test.each([
    ['@ECHO off\r\nCALL :find_dp0\r\n"%dp0%\\.\\real.exe"   %*\r\n', true],
    ['@"%~dp0real.exe" %*\r\n', true],
    ['@"%~dp0real.exe" server.js %*\r\n', false],
  ])("follows the script %j, as npm writes on Windows, only if it adds no argument", (script, isFollowed) => {
    writeFileSync(join(folder, "real.exe"), "", { mode: 0o755 });
    writeFileSync(join(folder, "linked.cmd"), script);
    const command = [join(folder, "linked")];
    expect(errorOf(command) ?? resolved(command)[0]).toBe(
      `${folder}/${isFollowed ? "real.exe" : "linked does not exist"}`,
    );
  });

  test("explains why a command cannot be run", () => {
    writeFileSync(join(folder, "text"), "");
    expect(errorOf([join(folder, "none")])).toBe(`${folder}/none does not exist`);
    expect(errorOf(["text"])).toBe(`text was not found in PATH: ${path()}`);
    expect(errorOf([`${folder}/`])).toBe(`${folder} is a folder, not a program`);
    // Even root cannot run a file that has no execute bit.
    expect(errorOf([join(folder, "text")])).toBe(`${folder}/text is not executable: try chmod +x`);
  });
});

describe("run", () => {
  useEmptyFolder();

  test("maps the program, creates a fleet named after it, and prints each server's address", async () => {
    const { run, start, client, server, agent, dataDir } = await openCommandLine();
    writeFileSync(join(folder, "My_Server.sh"), "");
    chmodSync(join(folder, "My_Server.sh"), 0o755);
    const running = start(["run", "--", join(folder, "My_Server.sh"), "--port", "$(PORT)"]);
    await expect.poll(() => running.err.at(-1)).toBe("Fleet my-server: 0 of 1 game servers Ready");
    const fleet = await client.get(FLEET_TYPE, "default", "my-server");
    const labels = { "agones.dev/fleet": "my-server" };
    await client.create(GAMESERVERS, { ...gameServer("my-server-x", labels), spec: fleet.spec.template.spec });
    await server.patch("/apis/agones.dev/v1/namespaces/default/gameservers/my-server-x", "merge", {
      status: { state: "Ready", address: "127.0.0.1", ports: [{ name: "default", port: 7001 }] },
    });
    agent.processes = [
      { namespace: "default", pod: "my-server-x", container: "game-server", pid: 42, logFile: `${dataDir}/x.log` },
    ];
    const { code, out } = await running.ended;
    expect(code).toBe(0);
    expect(out.split("\n")[1]?.split(/ {2,}/)).toEqual(["my-server-x", "127.0.0.1:7001", "42"]);
    const [[image, { command }]] = Object.entries(parseJson((await run("images list -o json")).out) as object) as [
      [string, { command: string[] }],
    ];
    expect(command).toEqual([join(folder, "My_Server.sh"), "--port", "$(PORT)"]);
    expect((await run("get fleet my-server -o json")).out).toContain(`"image": "${image}"`);
  });

  test("exits with 5 on a timeout, and with 130 on Ctrl-C", async () => {
    const { run, start } = await openCommandLine();
    const late = await run("run --timeout 0 --name arena -- sh");
    expect(late).toMatchObject({ code: 5, out: "" });
    expect(late.err).toContain("fleet arena has 0 of 1 servers Ready after 0 s");
    const running = start("run --name arena -- sh");
    await expect.poll(() => running.err.join()).toContain("0 of 1");
    running.ctrlC();
    expect((await running.ended).code).toBe(130);
  });

  test("a second run keeps the replica count and replaces the servers, and run refuses to change a fleet that it did not create", async () => {
    const { run, client, server } = await openCommandLine();
    await run("run --timeout 0 --replicas 3 --name arena -- sh");
    const again = await run("run --timeout 0 --name arena -- sh -x");
    expect(again.err).toMatch(/^Fleet arena configured, its servers are replaced; image stadion\.local\/arena:/);
    expect((await client.get(FLEET_TYPE, "default", "arena")).spec.replicas).toBe(3);
    await server.make(FLEETS, fleetManifest("duels", 1));
    expect(await run("run --timeout 0 --name duels -- sh")).toEqual({
      code: 1,
      out: "",
      err: "error: fleet duels already exists and runs game:1: to release a build, change its manifest and apply it. For another game, choose another --name",
    });
    expect(Object.keys(await loadImages(client)).join()).not.toContain("duels");
  });

  test("removes its image mapping with the fleet or the last server that uses it, and keeps other mappings", async () => {
    const { run, client } = await openCommandLine();
    const commands = async () => Object.values(await loadImages(client)).map(({ command }) => command.slice(1).join());
    await run("images add stadion.local/arenas:1 -- sh other");
    await client.create(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: "b" } });
    for (const script of ["-a", "-b"]) await run(`run --timeout 0 --name arena -- sh ${script}`);
    expect(await commands()).toEqual(["other", "-b"]);
    await run("run --timeout 0 -n b --name arena -- sh -b");
    const { metadata, spec } = await client.get(FLEET_TYPE, "default", "arena");
    const owner = {
      apiVersion: "agones.dev/v1",
      kind: "Fleet",
      name: "arena",
      uid: metadata.uid ?? "",
      controller: true,
    };
    await client.create(GAMESERVERSETS, {
      apiVersion: "agones.dev/v1",
      kind: "GameServerSet",
      metadata: { name: "arena-1", namespace: "default", ownerReferences: [owner] },
      spec: { replicas: 0, template: spec.template },
    });
    await run("run --timeout 0 --name arena -- sh -c");
    await run("delete fleet arena -n b");
    expect(await commands()).toEqual(["other", "-b", "-c"]);
    await run("delete fleet arena");
    expect(await commands()).toEqual(["other"]);
  });

  test("the image list omits images of fleets that were deleted externally, and keeps user mappings", async () => {
    const { run, client } = await openCommandLine();
    await run("images add stadion.local/arenas:1 -- sh");
    for (const name of ["arena", "duels"]) await run(`run --timeout 0 --name ${name} -- sh`);
    await client.delete(FLEET_TYPE, "default", "arena");
    const listed = Object.keys(parseJson((await run("images list -o json")).out) as object);
    expect(listed).toEqual(["stadion.local/arenas:1", expect.stringMatching(/^stadion\.local\/duels:/)]);
    await client.delete(CUSTOM_RESOURCE_DEFINITIONS, "", "fleets.agones.dev");
    await expect
      .poll(async () => (await run("images list -o json")).out)
      .toMatch(/^\{\s*"stadion\.local\/arenas:1": \{[^{}]*\}\s*\}$/);
  });

  test("a rejected fleet leaves no image mapping behind", async () => {
    const { run, client } = await openCommandLine();
    expect(await run(["run", "--name", "Grüße!", "--", "sh"])).toMatchObject({
      code: 2,
      err: expect.stringMatching(/--name <name>.*'Grüße!'.*lowercase letters/),
    });
    expect((await run("run -n nowhere --timeout 0 -- sh")).code).toBe(1);
    expect((await run("run --replicas 99999999999 --timeout 0 -- sh")).code).toBe(1);
    expect(await run(["images", "add", "Bad Name!", "--", "sh"])).toMatchObject({
      code: 2,
      err: expect.stringMatching(/^error: invalid name 'Bad Name!'\. .*an image name/),
    });
    expect(await loadImages(client)).toEqual({});
  });

  test("creates no fleet for a missing program", async () => {
    const { run } = await openCommandLine();
    expect((await run("run -- ./none")).code).toBe(2);
    expect((await run("get fleets -o name")).out).toBe("");
  });
});

async function* chunks(...texts: readonly string[]): AsyncGenerator<Uint8Array> {
  for (const each of texts) yield new TextEncoder().encode(each);
}
