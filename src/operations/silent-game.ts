/** Explains a game that runs and does not become Ready, while a command waits for its fleet. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import { PODS } from "#api/core/resources.ts";
import type { Client } from "#kube/client.ts";
import { whyNotReady } from "#rules/gameserver/why-not-ready.ts";
import type { Printer } from "./outage.ts";

/** A game that has not called Ready after this long may lack SDK integration. It is examined again at this interval. */
const SILENT_MS = 5_000;
const MUST_SPEAK = [
  "  A game must call the SDK's Ready, then Health every few seconds. The SDK server's ports are in the",
  "  environment variables AGONES_SDK_GRPC_PORT and AGONES_SDK_HTTP_PORT.",
  "  A game without an SDK needs a --ready-on-log or --ready-on-port condition that it meets.",
].join("\n");

export interface SilenceAdvice {
  readonly cause: string;
  /** What the game has printed. New output alone is reported only at the end of the wait. */
  readonly output?: string | undefined;
}

type Explain = (server: GameServer) => Promise<SilenceAdvice>;

interface Moment {
  /** In milliseconds since the wait began. */
  readonly waited: number;
  readonly isOver: boolean;
  readonly startsFail: boolean;
}

export class Silence {
  readonly #client: Client;
  readonly #terminal: Printer;
  readonly #explain: Explain;
  /** Without their numbers, because each server has another port. */
  readonly #causes = new Set<string>();
  #silent: { readonly name: string | undefined; readonly since: number } | undefined;
  #nextLook = 0;
  #printed: string | undefined;

  constructor(client: Client, terminal: Printer, explain: Explain = async () => ({ cause: MUST_SPEAK })) {
    this.#client = client;
    this.#terminal = terminal;
    this.#explain = explain;
  }

  /** Prints any new advice. Returns why a Scheduled server is not Ready, if there is one. */
  async look(servers: readonly GameServer[], { waited, isOver, startsFail }: Moment): Promise<string | undefined> {
    const scheduled = servers.find(({ status }) => status?.state === "Scheduled");
    const notStarted = scheduled && (await whyNotStarted(this.#client, scheduled));
    const silent = notStarted ? undefined : scheduled;
    // Each server of a game that keeps crashing is silent too, but not for long.
    if (silent?.metadata.name !== this.#silent?.name) this.#silent = { name: silent?.metadata.name, since: waited };
    if (!silent) return notStarted;
    const isLong = waited - (this.#silent?.since ?? waited) >= SILENT_MS;
    if (isOver ? isLong || !startsFail : isLong && waited >= this.#nextLook) {
      this.#nextLook = waited + SILENT_MS;
      this.#print(await this.#explain(silent), isOver);
    }
    return "its game is running but has not become Ready";
  }

  #print({ cause, output }: SilenceAdvice, isLast: boolean): void {
    const [kind, text] = [cause.replace(/\d+/g, "0"), output ? `${cause}\n${output}` : cause];
    if (isLast ? text === this.#printed : this.#causes.has(kind)) return;
    this.#causes.add(kind);
    this.#printed = text;
    this.#terminal.err(text);
  }
}

/** A server is Scheduled before its game starts, as while its build is being copied. */
async function whyNotStarted(client: Client, server: GameServer): Promise<string | undefined> {
  const { namespace = "", name = "" } = server.metadata;
  const pod = await client.get(PODS, namespace, name).catch(() => undefined);
  return pod?.status?.containerStatuses?.some(({ state }) => state?.waiting) ? whyNotReady(server, pod) : undefined;
}
