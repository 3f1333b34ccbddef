/**
 * How `run` passes variables, and reports a game that does not start.
 * @module-tag extra
 */
import { expect, onTestFinished, test } from "vitest";
import { FLEETS, GAMESERVERS, GAMESERVERSETS } from "#api/agones/resources.ts";
import { PODS } from "#api/core/resources.ts";
import { expandVariables } from "#api/core/variables.ts";
import { waitForFleet } from "#operations/fleet-wait/wait-for-fleet.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { gameServer, gameServerSpec, openCommandLine } from "#tests/cli-harness/command-line.ts";
import { useEmptyFolder } from "#tests/cli-harness/empty-folder.ts";

useEmptyFolder();

/** `delays` is the set's back-off in seconds at each 2 s check, or its failed attempts with `counts`. After the last, the server is Ready. */
async function waitThrough(
  delays: readonly number[],
  { failFast = true, timeoutMs = 60_000, isCurrent = true, counts = false } = {},
) {
  const clock = new FakeClock();
  const started = clock.monotonic();
  const template = { spec: gameServerSpec };
  const list = async (type: object) => {
    const delay = delays[Math.floor((clock.monotonic() - started) / 2000)];
    if (type === GAMESERVERS)
      return { items: delay === undefined ? [{ metadata: {}, status: { state: "Ready" } }] : [] };
    const pace = counts
      ? { retrySeconds: 4, failedAttempts: delay }
      : { retrySeconds: delay, failedAttempts: Math.log2(delay ?? 1) + 1 };
    const startProblems = [{ reason: "StartsFail", detail: "no map", ...pace }];
    const set = { metadata: {}, spec: { template: isCurrent ? template : {} }, status: { startProblems } };
    return { items: type === GAMESERVERSETS && delay ? [set] : [] };
  };
  const client = { list, get: async () => ({ spec: { replicas: 1, template } }), watch: async () => [] };
  const terminal = { out() {}, err() {} };
  const { signal } = new AbortController();
  const options = { dataDir: "", namespace: "default", fleet: "arena", terminal, clock, signal, failFast, timeoutMs };
  const result = waitForFleet({ ...options, client: client as never }).then(
    () => "Ready",
    ({ code, message }) => `${code}: ${message}`,
  );
  await clock.advance(20_000);
  return result;
}

test.each([
  [
    "four failed starts",
    [0, 2, 4, 8, 8],
    {},
    /^TimedOut: .* after 6 s, and its game keeps failing: no map; [^;]*Ready$/,
  ],
  ["three failed starts", [0, 2, 4, 4, 4], {}, /^Ready/],
  ["failures before the wait", [64, 64, 64], {}, /^Ready/],
  ["failures before the wait, and one more", [64, 64, 128], {}, /keeps failing/],
  ["four counted failures", [0, 2, 3, 4], { counts: true }, /keeps failing/],
  ["counted failures before the wait", [9, 9, 9], { counts: true }, /^Ready/],
  ["failures of an older version", [0, 8, 16], { isCurrent: false }, /^Ready/],
  ["failures with failFast off", [0, 8, 16], { failFast: false }, /^Ready/],
  ["failures until the timeout", [0, 2, 4], { timeoutMs: 4000 }, /^TimedOut: .* after 4 s; no map; [^;]*Ready$/],
])(
  "waitForFleet fails early only if the current template keeps failing during the wait: %s",
  { tags: "main" },
  async (_, delays, options, result) => {
    expect(await waitThrough(delays, options)).toMatch(result);
  },
);

test("--env passes values as typed, and only a change replaces the servers", async () => {
  const { run, client } = await openCommandLine();
  const release = (...variables: string[]) =>
    run(["run", "--timeout", "0", "--name", "arena", ...variables.flatMap((each) => ["-e", each]), "--", "sh"]);
  const environment = async () => {
    const { spec } = await client.get(FLEETS, "default", "arena");
    const { env = [] } = spec.template.spec.template.spec?.containers?.[0] ?? {};
    return env.map(({ name, value = "" }) => `${name}=${expandVariables(value, { PORT: "7000" })}`);
  };
  const typed = ["A=ca$$h $(PORT) $$(PORT) $& a=b\n$", "B="];
  await release(...typed);
  expect(await environment()).toEqual(typed);
  expect((await release("A=overridden", ...typed.toReversed())).err).toMatch(/^Fleet arena unchanged/);
  expect((await release("PATH")).err).toMatch(/^Fleet arena configured, its servers are replaced/);
  expect(await environment()).toEqual([`PATH=${process.env.PATH}`]);
  await release();
  expect(await environment()).toEqual([]);
  for (const refused of ["=1", "A B=1", "PORT=1", "STADION_UNSET_VARIABLE"])
    expect((await release(refused)).code).toBe(2);
});

test("a --ready-on-log pattern that never matches is printed with the game's last lines", async () => {
  const open = async () =>
    (async function* () {
      yield Buffer.from("loading\n\x1b[31mlistening\x1b[0m\n");
    })();
  const { run, client } = await openCommandLine({ podLogs: { open } });
  const command = "run --timeout 0 --name arena --ready-on-log ^up$ -- sh";
  await run(command);
  const { spec } = (await client.get(FLEETS, "default", "arena")).spec.template;
  const server = await client.create(GAMESERVERS, { ...gameServer("a", { "agones.dev/fleet": "arena" }), spec });
  await client.update(GAMESERVERS, { ...server, status: { ...server.status, state: "Scheduled" } });
  await client.create(PODS, {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name: "a", namespace: "default" },
    spec: { nodeName: "n", containers: [{ name: "game", image: "i" }] },
  });
  expect(await run(command)).toMatchObject({
    code: 5,
    err: expect.stringContaining("--ready-on-log /^up$/.\n  Last output of a:\n    loading\n    listening\n"),
  });
});

test("a new version that fails beside an old server suggests --strategy Recreate, which later runs keep", async () => {
  const { run, client } = await openCommandLine();
  const release = (flags: string) => run(`run --timeout 0 --name world ${flags}`);
  const strategy = async () => (await client.get(FLEETS, "default", "world")).spec.strategy?.type;
  expect((await release("-- sh one")).err).not.toContain("Recreate");
  const { spec } = (await client.get(FLEETS, "default", "world")).spec.template;
  await client.create(GAMESERVERS, {
    ...gameServer("old", { "agones.dev/fleet": "world" }),
    spec,
    status: { state: "Ready" },
  });
  expect(await release("-- sh two")).toMatchObject({
    code: 5,
    err: expect.stringMatching(/rollout undo.*--strategy Recreate/s),
  });
  await release("--strategy Recreate -- sh two");
  expect((await release("-- sh three")).err).not.toContain("--strategy Recreate");
  expect(await strategy()).toBe("Recreate");
  await release("--strategy RollingUpdate -- sh three");
  expect(await strategy()).not.toBe("Recreate");
});

test("a game that crashes at each start has its error printed once, without advice about Ready", {
  tags: "main",
}, async () => {
  const clock = new FakeClock();
  const lastTimestamp = new Date(clock.now()).toISOString();
  const events = [
    "container game exited with code 1: Error: no module; servers are failing before becoming Ready",
    "Issue with Gameserver pod: container game exited with code 1: Error: no module",
    "Container game exited with code 1: loading\nError: no module\n  at main",
  ].map((message) => ({ metadata: {}, involvedObject: { name: "arena" }, lastTimestamp, message }));
  const list = async (type: object) => {
    const server = { metadata: { name: `s${Math.floor(clock.now() / 2000)}` }, status: { state: "Scheduled" } };
    return { items: type === GAMESERVERS ? [server] : type === GAMESERVERSETS ? [] : events };
  };
  const client = { list, get: async () => ({ spec: { replicas: 1 } }), watch: async () => [] } as never;
  const lines: string[] = [];
  const terminal = { out() {}, err: (line: string) => void lines.push(line) };
  const stop = new AbortController();
  const options = { client, dataDir: "", namespace: "default", fleet: "arena", terminal, clock, timeoutMs: 60_000 };
  void waitForFleet({ ...options, signal: stop.signal }).catch(() => {});
  await clock.advance(12_000);
  stop.abort();
  expect(lines.filter((line) => !line.startsWith("Fleet arena"))).toEqual([expect.stringContaining("at main")]);
});

test("a cause that shows only after a long load is printed once, and new output alone is not", {
  tags: "main",
}, async () => {
  const clock = new FakeClock();
  const started = clock.monotonic();
  const waited = () => clock.monotonic() - started;
  const list = async (type: object) => ({
    items: type === GAMESERVERS ? [{ metadata: { name: "a" }, status: { state: "Scheduled" } }] : [],
  });
  const client = { list, get: async () => ({ spec: { replicas: 1 } }), watch: async () => [] } as never;
  const lines: string[] = [];
  const terminal = { out() {}, err: (line: string) => void lines.push(line) };
  const explainSilence = async () => ({
    cause: waited() < 25_000 ? "no port" : `TCP port ${waited()}`,
    output: `loaded ${waited()}`,
  });
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const options = { client, dataDir: "", namespace: "default", fleet: "arena", terminal, clock, timeoutMs: 120_000 };
  void waitForFleet({ ...options, explainSilence, signal: stop.signal }).catch(() => {});
  const expected = [/^Fleet arena/, /^no port\nloaded/, /why fleet\/arena/, /^TCP port/];
  for (const ms of [31_000, 60_000]) {
    await clock.advance(ms);
    expect(lines).toEqual(expected.map((line) => expect.stringMatching(line)));
  }
});
