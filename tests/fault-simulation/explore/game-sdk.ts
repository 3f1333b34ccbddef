/** A game's SDK. It records each call with its result. */
import { create, type DescMethod, type MessageInitShape } from "@bufbuild/protobuf";
import { SDK as Beta } from "#proto/gen/agones/dev/sdk/beta/beta_pb.ts";
import { SDK } from "#proto/gen/agones/dev/sdk/sdk_pb.ts";
import { sdkMethods } from "#sdkserver/sdk-handlers.ts";
import { gates } from "#tests/controller-harness/embedded-api.ts";
import type { GamePod } from "../game-pod.ts";
import type { EntryOf } from "../judge/history.ts";
import type { Process } from "../timeline.ts";
import type { Context } from "./context.ts";

const RETRY_MS = 300;

type Call = Pick<EntryOf<"asked">, "call" | "key" | "value">;
/** Asked before each attempt. */
type IsWanted = () => boolean;

export class GameSdk {
  readonly #context: Context;
  readonly #pod: GamePod;
  readonly #process: Process;
  readonly #gameName: () => string;
  #score = 0;
  /** When the last call began. */
  lastCallAt = 0;
  /** How often it has set its label. */
  unlocks = 0;

  constructor(context: Context, pod: GamePod, process: Process, gameName: () => string) {
    this.#context = context;
    this.#pod = pod;
    this.#process = process;
    this.#gameName = gameName;
  }

  /** A reservation lasts two seconds. */
  async changeState(call: "Ready" | "Reserve" | "Allocate" | "Shutdown", isWanted?: IsWanted): Promise<void> {
    const { ready, reserve, allocate, shutdown } = SDK.method;
    if (call === "Reserve") await this.#call({ call }, reserve, { seconds: 2n }, isWanted);
    else await this.#call({ call }, { Ready: ready, Allocate: allocate, Shutdown: shutdown }[call], {}, isWanted);
  }

  async changeSeat(call: "TakeSeat" | "LeaveSeat", seat: string, isWanted?: IsWanted): Promise<void> {
    const method = call === "TakeSeat" ? Beta.method.addListValue : Beta.method.removeListValue;
    await this.#call({ call, key: seat }, method, { name: "players", value: seat }, isWanted);
  }

  async annotate(key: string, value: string): Promise<void> {
    await this.#call({ call: "Set", key, value }, SDK.method.setAnnotation, { key, value });
  }

  async addToScore(): Promise<void> {
    if (!this.#context.has("counters")) return;
    const call = { call: "Increment", key: "score", value: `${this.#score + 1}` } as const;
    const counterUpdateRequest = { name: "score", countDiff: 1n };
    if (await this.#call(call, Beta.method.updateCounter, { counterUpdateRequest })) this.#score++;
  }

  /** Gives the label, the counter and the list that allocations change their initial values. */
  async resetValues(isWanted?: IsWanted): Promise<void> {
    const { has } = this.#context;
    const set = <M extends DescMethod>(key: string, method: M, fields: MessageInitShape<M["input"]>) =>
      this.#call({ call: "Set", key }, method, fields, isWanted);
    if (has("label-lock")) await set("locked", SDK.method.setLabel, { key: "locked", value: "false" });
    if (!has("counters")) return;
    await set("rooms", Beta.method.updateCounter, { counterUpdateRequest: { name: "rooms", count: 0n } });
    await set("teams", Beta.method.updateList, { list: { name: "teams" }, updateMask: { paths: ["values"] } });
  }

  /**
   * Repeats its unlock and resets its values, and asks `isWanted` only before a retry. `waits` makes the reset follow the unlock's
   * response. Otherwise all calls begin at once.
   */
  async resetBlindly(waits: boolean, isWanted: IsWanted): Promise<void> {
    const { has } = this.#context;
    const { killed } = this.#pod.sidecar.process;
    const set = <M extends DescMethod>(key: string, method: M, fields: MessageInitShape<M["input"]>) =>
      this.#call({ call: "Set", key }, method, fields, () => !killed.aborted || isWanted());
    const clear = (name: string) =>
      set(name, Beta.method.updateList, { list: { name }, updateMask: { paths: ["values"] } });
    const unlocked = set("locked", SDK.method.setLabel, { key: "locked", value: "false" });
    if (waits) await unlocked;
    await Promise.all([
      has("counters") &&
        set("rooms", Beta.method.updateCounter, { counterUpdateRequest: { name: "rooms", count: 0n } }),
      has("counters") && clear("teams"),
      has("seats") && clear("players"),
    ]);
  }

  /** Repeats the call until the sidecar responds, even with an error. Resolves with whether it succeeded. */
  async #call<M extends DescMethod>(
    call: Call,
    method: M,
    fields: MessageInitShape<M["input"]>,
    isWanted: IsWanted = () => true,
  ): Promise<boolean> {
    const { has, record, timeline } = this.#context;
    const signal = this.#process.killed;
    while (!signal.aborted && !has("no-sdk") && isWanted()) {
      const { runs, process } = this.#pod.sidecar;
      const bound = sdkMethods(runs.session, gates).get(method);
      if (!process.killed.aborted && bound?.kind === "unary") {
        const asked = { server: this.#pod.record.name, game: this.#gameName(), ...call, since: timeline.now };
        this.lastCallAt = timeline.now;
        if (call.key === "locked") this.unlocks++;
        const sent = bound.call(create<M["input"]>(method.input, fields), { signal });
        const [result] = (await process.unlessKilled(Promise.allSettled([sent]))) ?? [];
        const error = result?.status === "fulfilled" ? undefined : `${result?.reason ?? "no response"}`;
        record({ type: "asked", ...asked, error, isLost: !result });
        if (result) return !error;
      }
      await this.#process.sleep(RETRY_MS);
    }
    return false;
  }
}
