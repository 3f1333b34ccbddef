/** An SDK server that can be killed and restarted, as happens with the agent that hosts it. */
import type { GameServerStatus } from "#api/agones/gameserver/gameserver.ts";
import { type JsonObject, stringifyJson } from "#api/meta/json.ts";
import type { Writer } from "#kube/client.ts";
import type { Clock } from "#runtime/clock.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import type { GameServerSession } from "../game-server-session.ts";
import type { GameServerSource } from "../game-server-source.ts";
import { restoredState, type StoredChanges, storedAsJson } from "../writes/stored-changes.ts";
import { FakeGameServerApi, gameServer } from "./fake-gameserver-api.ts";
import { startSession } from "./session-fixture.ts";

/** Returned to a killed instance, so that it makes no further progress. */
const never = new Promise<never>(() => {});

export class RestartableSdkServer {
  readonly api: FakeGameServerApi;
  readonly clock = new FakeClock();
  readonly #diskMs: number;
  /** The saved state that the next instance restores. */
  disk: JsonObject | undefined;
  /** The number of saves, excluding the one at each start. */
  saves = 0;
  diskIsFull = false;
  #alive = { is: true };
  #instance: ReturnType<typeof startSession>;

  /** `diskMs` is the duration of a save. */
  constructor({ diskMs = 0, status }: { diskMs?: number; status?: GameServerStatus } = {}) {
    this.api = new FakeGameServerApi(gameServer(status));
    this.#diskMs = diskMs;
    this.#instance = this.#begin();
  }

  get session(): GameServerSession {
    return this.#instance.session;
  }

  get events(): readonly string[] {
    return this.#instance.events();
  }

  get state(): string | undefined {
    return this.api.stored?.status?.state;
  }

  /** The changes on disk, formatted for assertions. */
  get waiting(): readonly string[] {
    const { changes } = restoredState(this.disk);
    return changes.map((change) => {
      if (change.type === "state") return change.state;
      return "value" in change ? `${change.key}=${change.value}` : stringifyJson(change);
    });
  }

  /** Makes a call and waits for its response. */
  async make<T>(call: (session: GameServerSession) => Promise<T>): Promise<T> {
    const response = call(this.session);
    await Promise.race([response, this.clock.advance(0)]);
    return response;
  }

  /** Simulates `kill -9`. Patches already sent stay in flight. */
  kill(): void {
    this.#alive.is = false;
  }

  restart(): void {
    this.kill();
    this.#instance = this.#begin();
  }

  /** Ends all injected errors and advances time until every write has settled. */
  async endErrors(): Promise<void> {
    this.diskIsFull = false;
    this.api.live = true;
    this.api.show();
    for (let n = 0; n < 40; n++) {
      this.api.arrive();
      await this.clock.advance(10_000);
    }
  }

  #begin(): ReturnType<typeof startSession> {
    const alive = { is: true };
    this.#alive = alive;
    const resumed = this.disk !== undefined;
    const kept = restoredState(this.disk);
    this.disk = storedAsJson(kept);
    const source: GameServerSource = {
      synced: this.api.synced,
      get: () => this.api.get(),
      subscribe: (namespace, name, listener) =>
        this.api.subscribe(namespace, name, (...event) => alive.is && listener(...event)),
    };
    const clock: Clock = {
      now: () => this.clock.now(),
      monotonic: () => this.clock.monotonic(),
      sleep: (ms, signal) => this.clock.sleep(ms, signal),
      after: (ms, callback) => this.clock.after(ms, () => alive.is && callback()),
    };
    const patch = async (...[type, namespace, name, patch]: Parameters<Writer["patch"]>): Promise<unknown> => {
      if (!alive.is) return never;
      const response = await this.api.patch(type, namespace, name, patch).catch((error: unknown) => {
        if (alive.is) throw error;
      });
      return alive.is ? response : never;
    };
    const keep = async (content: StoredChanges): Promise<void> => {
      const text = storedAsJson(content);
      if (this.#diskMs) await this.clock.sleep(this.#diskMs);
      else await Promise.resolve();
      if (!alive.is) return never;
      if (this.diskIsFull) throw new Error("ENOSPC: no space left on device");
      this.saves++;
      this.disk = structuredClone(text);
    };
    const writer = { patch } as Pick<Writer, "patch">;
    return startSession(this.api, { source, clock, writer, kept, keep, resumed });
  }
}
