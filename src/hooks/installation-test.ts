/** `helm test`: starts a game server, allocates it, exchanges a datagram with it and deletes it. */
import { hash } from "node:crypto";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { GAMESERVERS } from "#api/agones/resources.ts";
import { unlessNotFound } from "#api/meta/status.ts";
import { CHECK_LABEL, newCheckName } from "#api/stadion/check.ts";
import { apiAllocator } from "#check/allocators.ts";
import { serverSpec } from "#check/manifests.ts";
import { visit } from "#check/visit.ts";
import type { Client } from "#kube/client.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";

export interface InstallationTestOptions {
  readonly client: Client;
  readonly namespace: string;
  readonly image: string;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Shorter than Helm's default timeout, so that the log names the step that failed. */
const TIMEOUT_MS = 240_000;
const RETRY_INTERVAL_MS = 1000;
const LABEL = "stadion.dev/installation-test";

export async function testInstallation({
  client,
  namespace,
  image,
  clock,
  log,
}: InstallationTestOptions): Promise<void> {
  const name = newCheckName();
  const labels = { [LABEL]: name, [CHECK_LABEL]: name };
  const key = crypto.randomUUID();
  // The chart's values can name another game, which ignores this variable and may send any reply.
  const spec = serverSpec({ image, env: [{ name: "CHECK_KEY_HASH", value: hash("sha256", key) }] });
  const deadline = clock.monotonic() + TIMEOUT_MS;
  async function step<T>(title: string, attempt: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        const result = await attempt();
        log.info({ gameServer: name }, `${title}: ok`);
        return result;
      } catch (error) {
        if (clock.monotonic() > deadline) throw new Error(`${title}: ${(error as Error).message}`, { cause: error });
        await clock.sleep(RETRY_INTERVAL_MS);
      }
    }
  }
  async function expectState(state: string): Promise<GameServer> {
    const server = await client.get(GAMESERVERS, namespace, name);
    if (server.status?.state !== state)
      throw new Error(`${name} is ${server.status?.state}; see the events in namespace ${namespace}`);
    return server;
  }

  await step("Create a game server", () =>
    client.create(GAMESERVERS, {
      apiVersion: "agones.dev/v1",
      kind: "GameServer",
      metadata: { namespace, name, labels },
      spec,
    }),
  );
  try {
    await step("Wait until it is Ready", () => expectState("Ready"));
    await step("Allocate it", async () => {
      // If a response was lost, the server is already Allocated.
      await expectState("Allocated").catch(() => apiAllocator(client, namespace)(labels));
    });
    await step("Get a UDP reply", async () => awaitReply(await expectState("Allocated"), key, clock));
  } finally {
    await unlessNotFound(client.delete(GAMESERVERS, namespace, name));
  }
}

/** Uses the node's internal address where there is one: its public address may be unreachable from a Pod. */
async function awaitReply({ status }: GameServer, key: string, clock: Clock): Promise<void> {
  const address = status?.addresses?.find(({ type }) => type === "InternalIP")?.address ?? status?.address ?? "";
  const reply = await visit<string>(
    { address, port: status?.ports?.[0]?.port ?? 0 },
    {
      say: () => [`${key} PLAY`],
      hear: (text, leave) => {
        leave(text);
        return true;
      },
      maxSilenceMs: RETRY_INTERVAL_MS,
      clock,
    },
  );
  if (reply === undefined) throw new Error(`no reply from ${address}`);
}
