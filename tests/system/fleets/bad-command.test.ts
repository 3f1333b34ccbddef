/**
 * Game servers whose program does not run: the cause is reported, and the set backs off.
 * @module-tag slow
 * @module-tag full
 */
import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { parseJson, stringifyJson } from "#api/meta/json.ts";
import { useCluster } from "#tests/process-harness/cluster.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { writeProgram } from "#tests/process-harness/games.ts";
import { hasKubectl } from "#tests/process-harness/kubectl.ts";
import { fleet, gameServer } from "#tests/process-harness/manifests.ts";

const cluster = useCluster("--no-quick-start");

const QUITTER = "#!/bin/sh\necho no config file >&2\nexit 7\n";

interface Event {
  readonly reason: string;
  readonly message: string;
  readonly count?: number;
  readonly involvedObject: { readonly kind: string; readonly name: string };
}

interface GameServerSets {
  readonly items: readonly { readonly status?: { readonly conditions?: readonly { readonly message: string }[] } }[];
}

/** The events of objects with this kind and name prefix. */
async function events(kind: string, name: string): Promise<readonly Event[]> {
  const { items } = await cluster.get<{ items: readonly Event[] }>("/api/v1/namespaces/default/events");
  return items.filter(({ involvedObject }) => involvedObject.kind === kind && involvedObject.name.startsWith(name));
}

/** A manifest whose container runs a local program. */
function running(manifest: string, program: string): string {
  return stringifyJson(parseJson(manifest.replace('"name":"game",', `$&"command":[${JSON.stringify(program)}],`)));
}

const rows: readonly (readonly [problem: string, name: string, make: (path: string) => void, expected: RegExp])[] = [
  ["is not executable", "plain", (path) => writeProgram(path, "hello", 0o644), /plain" is not executable/],
  ["is a folder", "folder", (path) => mkdirSync(path), /folder" is not (a file|executable)/],
  [
    "is not a valid executable",
    "foreign",
    (path) => writeProgram(path, "\u007fELF nonsense"),
    /exited with code 126: .*foreign: (Exec format error|.*not found)/,
  ],
  ["was saved on Windows", "crlf", (path) => writeProgram(path, "#!/bin/sh\r\n"), /crlf has Windows line endings/],
  ["exits at once", "quitter", (path) => writeProgram(path, QUITTER), /game exited with code 7: no config file/],
];

describe("a command that", () => {
  it.each(rows)("%s is reported in the server's events and by describe", async (_, name, make, expected) => {
    const path = join(cluster.home, name);
    make(path);
    await cluster.stadion("apply -f -", { input: running(gameServer(name), path) });
    await cluster.server(name, "Unhealthy");
    await eventually(async () => {
      const [unhealthy] = (await events("GameServer", name)).filter(({ reason }) => reason === "Unhealthy");
      expect(unhealthy?.message).toMatch(expected);
    });
    if (!hasKubectl) return;
    for (const kind of ["gs", "pod"])
      await eventually(async () => expect(await cluster.kubectl(`describe ${kind} ${name}`)).toMatch(expected));
  });
});

describe("a fleet of servers that do not start", () => {
  it.each([
    [
      "that fail",
      QUITTER,
      /^container game exited with code 7: no config file; servers are failing before becoming Ready; retrying with/,
    ],
    ["that exit with 0 immediately", "#!/bin/sh\n", /exited with code 0 before calling Ready: a game must call Ready/],
  ])("%s is retried with back-off, and reports why", async (kind, text, words) => {
    const name = kind.replaceAll(" ", "-");
    const quitter = writeProgram(join(cluster.home, `${name}.sh`), text);
    await cluster.stadion("apply -f -", { input: running(fleet(name, { replicas: 2 }), quitter) });
    await eventually(async () => {
      const backOffs = (await events("GameServerSet", name)).filter(({ reason }) => reason === "BackOff");
      expect(backOffs.map(({ message }) => message)).toContainEqual(expect.stringMatching(words));
      const sets = await cluster.get<GameServerSets>("/apis/agones.dev/v1/namespaces/default/gameserversets");
      const conditions = sets.items.flatMap(({ status }) => status?.conditions ?? []);
      expect(conditions.map(({ message }) => message)).toContainEqual(expect.stringMatching(/retrying every 4 s$/));
    });
    // Two at first, two after a second, and from then on one at a time.
    const made = (await events("GameServerSet", name)).filter(({ reason }) => reason === "SuccessfulCreate");
    expect(made.reduce((sum, { count = 1 }) => sum + count, 0)).toBeLessThanOrEqual(6);
    expect((await cluster.gameServers(name)).length).toBeLessThanOrEqual(2);

    const game = writeProgram(join(cluster.home, "game.mjs"));
    await cluster.stadion("apply -f -", { input: running(fleet(name, { replicas: 2 }), game) });
    await cluster.servers(name, 2);
    await cluster.stadion(`delete fleet ${name}`);
  });
});

it("reports a mapped command that was deleted", async () => {
  const path = join(cluster.home, "deleted");
  writeProgram(path, QUITTER);
  await cluster.stadion(["images", "add", "deleted", "--", path]);
  rmSync(path);
  await cluster.stadion("apply -f -", { input: gameServer("deleted", { image: "deleted" }) });
  await cluster.server("deleted", "Unhealthy");
  await eventually(async () =>
    expect((await events("GameServer", "deleted")).map(({ message }) => message).join()).toContain(
      'deleted" does not exist',
    ),
  );
});
