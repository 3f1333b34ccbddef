/**
 * The scripts of the guide to a match's files, `STADION_MATCH` and drains, on the local cluster.
 * @module-tag slow
 * @module-tag full
 */
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type RequestListener } from "node:http";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { placeholderOf } from "#api/core/supervision.ts";
import { isLaunching } from "#rules/gameserver/launch.ts";
import { matchLabelOf } from "#rules/match/names.ts";
import { askUdp } from "#tests/process-harness/ask.ts";
import { useCluster } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { freePort } from "#tests/process-harness/free-port.ts";
import { IMAGE } from "#tests/process-harness/manifests.ts";
import { Backend, SCRIPTS } from "#tests/process-harness/match-files.ts";
import { NGINX } from "#tests/process-harness/nginx.ts";
import { onPath } from "#tests/process-harness/on-path.ts";
import { Program } from "#tests/process-harness/program.ts";

const cluster = useCluster("--no-quick-start");
const REUSE = { reuse: { maxMatches: 20 } };

describe.runIf(onPath("curl") && onPath("jq"))("the guide's scripts", { timeout: 120_000 }, () => {
  const folder = join(cluster.home, "game");
  let backend: Backend;

  beforeAll(async () => {
    backend = new Backend();
    await backend.start("127.0.0.1", "folder");
    mkdirSync(folder);
    const server = `#!/bin/sh\nexec "${process.execPath}" "${import.meta.dirname}/saving-game.mjs" "$@"\n`;
    for (const [name, script] of Object.entries({ ...SCRIPTS, server }))
      writeFileSync(join(folder, name), script, { mode: name === "upload.sh" ? 0o644 : 0o755 });
  });
  afterAll(() => backend[Symbol.asyncDispose]());

  async function applyFleet(
    name: string,
    launch: object,
    more = {},
    variables: readonly object[] = [],
    guide = backend.specFor("script"),
  ): Promise<void> {
    const [game] = guide.template.spec.containers;
    const containers = [{ ...game, image: IMAGE, workingDir: folder, env: [...game.env, ...variables] }];
    const spec = {
      ports: [{ name: "game", containerPort: 7654 }],
      launch: { ...guide.launch, readyOnPort: "game", ...launch },
      template: { spec: { ...guide.template.spec, containers } },
      ...more,
    };
    const fleet = { apiVersion: "agones.dev/v1", kind: "Fleet", metadata: { name } };
    await cluster.stadion("apply -f -", {
      input: JSON.stringify({ ...fleet, spec: { replicas: 1, template: { spec } } }),
    });
  }

  async function play(fleet: string, matchId?: string) {
    const input = JSON.stringify({
      apiVersion: "allocation.agones.dev/v1",
      kind: "GameServerAllocation",
      // A key of its own lets an ID start a second match.
      spec: {
        selectors: [{ matchLabels: { "agones.dev/fleet": fleet } }],
        matchId,
        idempotencyKey: crypto.randomUUID(),
      },
    });
    const { status } = JSON.parse(await cluster.stadion("allocate -f - --wait 50s -o json", { input }));
    const tell = (text: string) => askUdp({ address: status.address, port: status.ports[0].port }, text);
    const server: string = status.gameServerName;
    await eventually(async () => expect(isLaunching(await cluster.server(server, "Allocated"))).toBe(false));
    const variable = await eventually(() => tell("hello"));
    const replays = (label = matchId ? matchLabelOf(matchId) : "_") =>
      backend.archives(`${label}.${server}.`).map((archive) => String(backend.read(archive, "replay")));
    const reports = () => backend.reports.filter((report) => report.server === server);
    const end = () => cluster.stadion(["match", "end", matchId ?? "", "--fleet", fleet]);
    return { server, tell, variable, replays, reports, end };
  }

  const SAVED = "begun complete";

  test.for(["Allocated", "Created"])("keep each match of a reused server apart, with when: %s", async (when) => {
    const fleet = when.toLowerCase();
    const given = (value: string) => (when === "Allocated" ? value : "unset");
    await applyFleet(fleet, { when }, REUSE);

    const first = await play(fleet, "final");
    expect(first.variable).toBe(given("final"));
    await first.tell("exit ana");
    const repeated = await play(fleet, "final");
    await repeated.tell("shutdown ben");
    await eventually(() => expect(first.reports()).toHaveLength(2));
    expect(first.replays()).toEqual([SAVED, SAVED]);

    const unnamed = await play(fleet);
    expect(unnamed.variable).toBe(given(""));
    await unnamed.tell("exit cem");
    await eventually(() => expect(unnamed.replays()).toEqual([SAVED]));

    const ended = await play(fleet, "../x");
    expect(ended.variable).toEqual(when === "Allocated" ? expect.stringMatching(/^[0-9a-f]{32}$/) : "unset");
    await ended.end();
    await eventually(() => expect(ended.replays()).toEqual([SAVED]));

    const crashed = await play(fleet, "crashed");
    await crashed.tell("crash");
    expect((await cluster.tryStadion(`match wait crashed --fleet ${fleet}`)).out).toContain("Failed");
    expect(crashed.replays()).toEqual(["begun"]);
    expect(crashed.server).toBe(first.server);
    expect(first.reports()).toMatchObject(
      [
        ["final", "ana"],
        ["final", "ben"],
        ["", "cem"],
      ].map(([match, winner]) => ({ match, wasUploaded: true, result: { winner } })),
    );
    await cluster.stadion(`delete fleet ${fleet}`);
  });

  test.for([
    ["own", "mine", "mine"],
    // This SDK server would fill in the real placeholder.
    ["older", placeholderOf("OLDER"), "match-17"],
  ] as const)("use a variable of the user's, but no placeholder: %s", async ([fleet, value, label]) => {
    await applyFleet(fleet, { when: "Allocated", stopCommand: ["quit"] }, {}, [{ name: "STADION_MATCH", value }]);
    const match = await play(fleet, "match-17");
    expect(match.variable).toBe(value);
    await match.end();
    await eventually(() => expect(match.replays(label)).toEqual([SAVED]));
    await cluster.stadion(`delete fleet ${fleet}`);
  });

  test("pass on another stop signal", async () => {
    await applyFleet("interrupted", { when: "Created", stopSignal: "SIGINT" });
    const match = await play("interrupted", "interrupted");
    await match.end();
    await eventually(() => expect(match.replays()).toEqual([SAVED]));
    await cluster.stadion("delete fleet interrupted");
  });

  test("keep the files of a failed upload in PENDING_DIR, and no others", async () => {
    await using store = new Backend();
    await store.start("127.0.0.1", "folder");
    const pending = mkdtempSync(join(folder, "pending-"));
    const guide = store.specFor("script");
    guide.template.spec.terminationGracePeriodSeconds = 5;
    await applyFleet("pending", { when: "Created" }, {}, [{ name: "PENDING_DIR", value: pending }], guide);
    const keptOf = (server: string) => readdirSync(pending).filter((name) => name.startsWith(`${server}.`));

    const stored = await play("pending", "stored");
    await stored.tell("exit ana");
    await eventually(() => expect(store.reports).toHaveLength(1));
    await eventually(() => expect(keptOf(stored.server)).toEqual([]));

    const failed = await play("pending", "failed");
    rmSync(new URL(store.variables.UPLOAD_URL), { recursive: true });
    await failed.end();
    await cluster.stadion("delete fleet pending --drain");
    expect(keptOf(failed.server).map((name) => readFileSync(join(pending, name, "replay"), "utf8"))).toEqual([SAVED]);
  });

  /** Runs `upload.sh` for a finished match. Its upload server refuses the first connection. */
  async function uploadTo(match: string, respond: RequestListener) {
    const [port, files] = [await freePort(), mkdtempSync(join(folder, "files-"))];
    writeFileSync(join(files, "result.json"), "{}");
    const env = {
      ...backend.variables,
      UPLOAD_URL: `http://127.0.0.1:${port}`,
      STADION_MATCH: match,
      MATCH_FILES: files,
    };
    await using upload = new Program("sh", [join(folder, "upload.sh")], { env });
    await upload.prints(/connect/);
    await using store = createServer(respond).listen(port, "127.0.0.1");
    await once(store, "listening");
    await upload.ended;
  }

  test("repeat an upload that was refused or redirected, and report only once it is stored", async () => {
    const reports = () => backend.reports.filter(({ match }) => match === "retried");
    const reportsAtUploads: number[] = [];
    await uploadTo("retried", (request, response) => {
      const isFirst = reportsAtUploads.push(reports().length) === 1;
      request.resume().on("end", () => response.writeHead(isFirst ? 308 : 201, { location: "/moved" }).end());
    });
    expect(reportsAtUploads).toEqual([0, 0]);
    expect(reports()).toHaveLength(1);
  });

  test("skip an empty folder, but fail without one", async () => {
    const codeFor = async (files: string) => {
      const env = { ...backend.variables, STADION_MATCH: "empty", MATCH_FILES: files };
      return (await new Program("sh", [join(folder, "upload.sh")], { env }).ended).code;
    };
    expect(await codeFor(mkdtempSync(join(folder, "files-")))).toBe(0);
    expect(await codeFor(join(folder, "missing"))).not.toBe(0);
    expect(backend.archives("empty")).toEqual([]);
  });

  test.runIf(NGINX)("finish an upload during which a stop begins", async () => {
    await using webDav = new Backend();
    await webDav.start("127.0.0.1", "WebDAV");
    await applyFleet("late", { when: "Created" }, {}, [], webDav.specFor("script"));
    const match = await play("late", "late");
    using held = webDav.holdUploads();
    await match.tell("exit ana");
    await eventually(() => expect(match.tell("hello")).rejects.toThrow());
    await match.end();
    await eventually(async () => expect(await cluster.stadion(`get pod ${match.server}`)).toContain("Terminating"));
    await sleep(2000);
    held[Symbol.dispose]();
    await eventually(() => expect(webDav.reports).toMatchObject([{ match: "late", wasUploaded: true }]));
    await cluster.stadion("delete fleet late --drain");
  });

  test.for([
    ["plain", "drain --deadline 1s --timeout 1s", {}],
    ["reset", "drain --deadline 1s --timeout 1s", REUSE],
    ["deleted", "delete fleet deleted --drain", REUSE],
  ] as const)("finish before a drain returns: %s", async ([fleet, command, more]) => {
    await applyFleet(fleet, { when: "Created" }, more);
    const match = await play(fleet, fleet);
    const gate = join(folder, fleet);
    await match.tell(`gate ${gate}`);
    await match.end();
    const drain = cluster.startStadion(command);
    await eventually(() =>
      expect(drain.out + drain.err).toMatch(new RegExp(`to save and exit:[\\s\\S]*${match.server}`)),
    );
    expect(await Promise.race([drain.ended, sleep(2000, "waiting")])).toBe("waiting");
    writeFileSync(gate, "");
    expect(await drain.ended).toMatchObject({ code: 0, err: expect.not.stringContaining("Warning") });
    expect(match.replays()).toEqual([SAVED]);
    await cluster.stadion(`delete fleet ${fleet} --ignore-not-found`);
    await cluster.stadion("drain --undo");
  });
});
