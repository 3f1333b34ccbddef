/** The game that `stadion check` plays. It has none of the other commands, and ignores anyone who lacks the check's key. */
import { hash, randomUUID } from "node:crypto";
import { CHECK_MATCH_ANNOTATION, CHECK_PARAMETER, type CheckReply } from "#api/stadion/check.ts";
import { bindUdp } from "./listen.ts";
import type { SdkClient } from "./sdk-client.ts";
import type { Settings } from "./settings.ts";

/** Ends the match of a check that was killed, because it would block a drain. */
const MAX_MATCH_MS = 15 * 60_000;
const RETRY_MS = 1000;

export async function serveCheck(settings: Settings, sdk: SdkClient, fail: (error: unknown) => void): Promise<void> {
  let reply: CheckReply = { process: randomUUID(), parameter: process.env[CHECK_PARAMETER], isOver: false };
  const shutDown = (): void => void sdk.shutdown().catch(() => setTimeout(shutDown, RETRY_MS));
  sdk
    .watch(({ object_meta: { annotations }, status: { state } }) => {
      reply = { ...reply, match: annotations[CHECK_MATCH_ANNOTATION] };
      const allocation = annotations["agones.dev/last-allocated"];
      if (!allocation || reply.began) return;
      reply = { ...reply, began: { state, allocation } };
      setTimeout(shutDown, MAX_MATCH_MS);
    })
    .catch(fail);

  const socket = await bindUdp(settings.address, settings.port);
  socket.on("message", (datagram, sender) => {
    const [key = "", verb, match] = datagram.toString("latin1", 0, 256).split(" ");
    if (sender.port === 0 || hash("sha256", key) !== settings.checkKeyHash) return;
    const ends = verb === "END" && match === reply.match && !reply.isOver;
    if (ends) reply = { ...reply, isOver: true };
    socket.send(JSON.stringify(reply), sender.port, sender.address, () => ends && shutDown());
  });
}
