import { afterAll, beforeAll, expect, test } from "vitest";
import { FLEETS } from "#api/agones/resources.ts";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import { PodCluster } from "../pod-cluster/cluster.ts";
import { retry } from "../pod-cluster/commands.ts";
import { assertPlaying, EXAMPLE_FLEET, fleet, send, serversOf, startMatch, untilReady } from "../pod-cluster/games.ts";

const cluster = await PodCluster.connect();
const FLEET = "simple-game-server";
const start = (command: string) => startCommand(`--kubeconfig ${cluster.sandbox.path("kubeconfig")} ${command}`);

async function stadion(command: string): Promise<string> {
  const { code, out, err } = await start(command).ended;
  expect({ code, err }).toEqual({ code: 0, err: "" });
  return out;
}

beforeAll(async () => {
  await cluster.reset();
  // With two regular containers in a Pod, `logs` has to pick the game's.
  await cluster.install(
    "agones.ping.install=false,agones.allocator.install=false",
    "agones.featureGates=SidecarContainers=false",
  );
});
afterAll(() => cluster.reset());

test("the CLI manages a fleet on Kubernetes, and its deletion logs no errors", async () => {
  const watch = start("watch gameservers");
  expect(await stadion(`apply -f ${EXAMPLE_FLEET}`)).toContain("created");
  await stadion(`scale fleet ${FLEET} --replicas 1`);
  await retry(async () => expect(await serversOf(cluster, FLEET)).toHaveLength(1));
  await untilReady(cluster, FLEET, 1);
  const { status: match } = JSON.parse(await retry(() => stadion(`allocate ${FLEET} -o json`)));
  expect(await send(match, "hello")).toBe("ACK: hello");
  await retry(async () => expect(await stadion(`logs ${match.gameServerName}`)).toContain("Listening on UDP"), 20_000);
  expect(await stadion("get all")).toContain(match.gameServerName);
  expect(await stadion("status")).toContain("1 Allocated");
  await retry(() => expect(watch.out.join()).toContain("Allocated"), 20_000);
  watch.ctrlC();

  expect(await start(`delete fleet ${FLEET}`).ended).toMatchObject({
    code: 0,
    err: expect.stringContaining("ends 1 match"),
  });
  await retry(async () => expect(await serversOf(cluster, FLEET)).toEqual([]));
  expect(await cluster.logsOf("controller")).not.toContain('"severity":"error"');
});

test("the CLI undoes a broken build, and pauses, aborts and promotes a canary", async () => {
  const rollout = (command: string) => stadion(`rollout ${command} fleet/arena`);
  const reaches = (text: string) =>
    retry(async () => expect((await start("rollout status arena --watch=false").ended).out).toContain(text));
  const match = await startMatch(cluster, "arena", 2);
  const { spec, ...rest } = fleet("arena", 2);
  const broken = JSON.stringify(spec).replace('"image":', '"args":["--no-such-flag"],"image":');
  await cluster.apply({ ...rest, spec: JSON.parse(broken) });
  await reaches("revision 2: Blocked");
  await retry(async () => expect(await rollout("history")).toMatch(/^1 +stable .*\n2 +current,blocked /m));
  expect(await rollout("undo")).toContain("rolled back to revision 1");
  await rollout("status --revision 3 --timeout 1m");

  const patch = { spec: { strategy: { canary: { steps: [{ weight: 50 }] } } } };
  await cluster.client.patch(FLEETS, "default", "arena", { type: "merge", patch });
  await rollout("restart");
  await reaches("waiting to be promoted");
  await rollout("pause");
  await reaches("is paused");
  await rollout("resume");
  await rollout("abort");
  expect((await start("rollout status arena").ended).code).toBe(7);
  expect(await stadion("get fleets")).toContain("Aborted");
  await rollout("promote --full");
  // With the test fleet's slow health check, a new revision is verified for two minutes.
  await rollout("status --revision 4 --timeout 4m");
  const { items } = JSON.parse(await rollout("history -o json"));
  expect(items).toMatchObject([{ revision: 2 }, { revision: 3 }, { changeCause: "stadion rollout restart" }]);
  await assertPlaying(cluster, match);
  // Applying over an existing fleet sends a dry run through the webhooks.
  await stadion(`apply -f ${EXAMPLE_FLEET}`);
  expect(await stadion(`apply -f ${EXAMPLE_FLEET}`)).toContain("unchanged");
});
