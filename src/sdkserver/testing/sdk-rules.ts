/**
 * The SDK server's rules, as a reference model. It is told what matchmakers and the game did, and says what must be stored.
 * It knows nothing of writes, journals or the records of holds. Where the rules leave an outcome open, it promises nothing.
 */

/** The parts of a GameServer that the rules cover. */
export interface Observed {
  readonly isAllocated: boolean;
  readonly hasWorld: boolean;
  readonly players: readonly string[];
  readonly capacity: number;
  readonly score: number;
  readonly map: string | undefined;
}

interface Player {
  /** `perhaps`: the call got no response, or succeeded while the SDK server could not ask the cluster. */
  isIn: "no" | "perhaps" | "yes";
  /** A call got no response, so its value may appear at any time. */
  isUntracked: boolean;
  /** The seat is promised until this time. */
  seatUntil: number;
  /** The player had not left the stored list when the seat was granted. */
  isReturning: boolean;
  /** The player has left since the SDK server started. */
  hasLeft: boolean;
  /** A request has named the player since the last admission. */
  isInvited: boolean;
}

/**
 * `running`: the server must be Allocated. `postponed` and `leaving`: it must become Ready in the end, and in the first case an
 * admission makes it `running` again.
 */
type Match = "running" | "postponed" | "leaving";

/** The rules that a request for seats breaks. Listed players can always return, and new ones need free places. */
export function brokenBySelection({ players, capacity }: Observed, party: readonly string[], isGranted: boolean) {
  const newcomers = party.filter((name) => !players.includes(name));
  const hasRoom = newcomers.length === 0 || players.length + newcomers.length <= capacity;
  return isGranted === hasRoom ? [] : [`the request for ${party} must be ${hasRoom ? "granted" : "refused"}`];
}

export class SdkRules {
  readonly #players = new Map<string, Player>();
  readonly #now: () => number;
  #match: Match = "leaving";
  /** Counts the calls of `Ready()`. */
  #lastCall = 0;
  /** The game has tried to append a player since the last one. */
  #mayBeCanceled = false;
  #score = 0;
  #map: string | undefined;

  constructor(now: () => number) {
    this.#now = now;
  }

  player(name: string): Player {
    const player = {
      isIn: "no",
      isUntracked: false,
      seatUntil: 0,
      isReturning: false,
      hasLeft: false,
      isInvited: false,
    } as const;
    return this.#players.getOrInsert(name, { ...player });
  }

  hasSeat(name: string): boolean {
    return this.#now() < this.player(name).seatUntil;
  }

  /** An allocation succeeded. It starts or continues the match, whatever the game asked for before. A join only postpones a `Ready()`. */
  granted(name: string, seconds: number, wasConfirmed: boolean, isJoin: boolean): void {
    const player = this.player(name);
    player.isReturning = wasConfirmed || player.isIn === "yes" || (this.hasSeat(name) && player.isReturning);
    player.seatUntil = Math.max(player.seatUntil, this.#now() + seconds * 1000);
    player.isInvited = true;
    if (!isJoin) this.#match = "running";
  }

  /** An append that saw no hold counts as the arrival for any request that is stored before it. */
  countsAsArrived(name: string): void {
    this.player(name).seatUntil = 0;
  }

  /**
   * The game appends a player. `isInformed` means that the SDK server has seen every allocation. Returns the response that the
   * call must get, if there is only one.
   */
  expectedResponse(name: string, isInformed: boolean): "ok" | "refused" | undefined {
    const { isIn, isInvited } = this.player(name);
    if (this.hasSeat(name)) return isInformed ? "ok" : undefined;
    return isIn === "yes" && !isInvited ? "refused" : undefined;
  }

  /** Returns a function to call if the append succeeds on a server that the game sees as Allocated. */
  appending(): () => void {
    const call = this.#match === "postponed" ? this.#lastCall : undefined;
    this.#mayBeCanceled = true;
    return () => {
      if (call === this.#lastCall) this.#match = "running";
    };
  }

  admitted(name: string, isCertain: boolean, wasInformed: boolean): void {
    const player = this.player(name);
    if (player.isIn !== "yes") player.isIn = isCertain ? "yes" : "perhaps";
    player.seatUntil = 0;
    if (wasInformed) player.isInvited = false;
  }

  unanswered(name: string): void {
    Object.assign(this.player(name), { isIn: "perhaps", isUntracked: true, seatUntil: 0, isInvited: true });
  }

  /** The game left the value out of its list. That cancels no seat. */
  omitted(name: string): void {
    const player = this.player(name);
    player.hasLeft ||= player.isIn === "yes";
    player.isIn = "no";
  }

  /** The game deleted the value. That cancels only the seat of a first visit. */
  deleted(name: string): void {
    this.omitted(name);
    const player = this.player(name);
    if (!player.isReturning && !player.hasLeft) player.seatUntil = 0;
  }

  /** The game called `Ready()`. The call is dropped if the SDK server has missed an allocation other than a join, and waits for held seats. */
  askedToLeave(isInformed: boolean, appending: ReadonlySet<string>): void {
    if (!isInformed) return;
    this.#lastCall++;
    // An append that has not returned may have confirmed its seat already.
    const isHeld = [...this.#players.keys()].some((name) => this.hasSeat(name) && !appending.has(name));
    this.#match = isHeld ? "postponed" : "leaving";
    this.#mayBeCanceled = appending.size > 0;
  }

  restarted(): void {
    for (const player of this.#players.values()) player.hasLeft = false;
  }

  scored(): void {
    this.#score++;
  }

  choseMap(map: string): void {
    this.#map = map;
  }

  /** The rules that a stored version breaks. */
  brokenBy({ isAllocated, hasWorld, players }: Observed): string[] {
    const seated = [...this.#players.keys()].filter((name) => this.hasSeat(name));
    const hasMatch = this.#match === "running" || seated.length > 0;
    return [
      ...seated.filter((name) => !players.includes(name)).map((name) => `${name} has lost a held seat`),
      ...(hasMatch && !(isAllocated && hasWorld) ? ["the server or its world was freed during a match"] : []),
    ];
  }

  /** The rules that the game's own view of its list breaks. */
  brokenByList(players: readonly string[]): string[] {
    return [...this.#players].flatMap(([name, { isIn }]) =>
      isIn === "yes" && !players.includes(name) ? [`${name} was admitted, and is not in the list`] : [],
    );
  }

  /** The rules that are broken once every hold has ended and every call is written. */
  brokenAtEnd(end: Observed): string[] {
    const isGone = ({ isIn, isUntracked }: Player): boolean => isIn === "no" && !isUntracked;
    const mustLeave = this.#match !== "running" && !this.#mayBeCanceled;
    return [
      ...this.brokenBy(end),
      ...this.brokenByList(end.players),
      ...end.players.filter((name) => isGone(this.player(name))).map((name) => `${name} has a place for good`),
      ...(mustLeave && (end.isAllocated || end.hasWorld) ? ["Ready() never took effect"] : []),
      ...(end.score === this.#score ? [] : [`the score is ${end.score}, not ${this.#score}`]),
      ...(end.map === this.#map ? [] : [`the map is ${end.map}, not ${this.#map}`]),
    ];
  }
}
