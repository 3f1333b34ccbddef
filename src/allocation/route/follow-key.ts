import type { Call } from "../call.ts";
import { ELSEWHERE } from "../keys/one-place.ts";
import { type Outcome, refused } from "../outcome.ts";

/** How often a request follows its key between this cluster and its pin. */
const MAX_MOVES = 4;

type Path = (call: Call) => Promise<Outcome>;

/**
 * Sends a request along the path that it asks for, local or multi-cluster. A key stays where it went first, whatever a
 * repeat asks for, so a request whose key is `ELSEWHERE` takes the other path. It returns if the key has no server there.
 */
export async function followKey(call: Call, wanted: Path, other: Path): Promise<Outcome> {
  for (let moves = 0; ; moves++) {
    // The request is where it did not ask to go, so it only fetches the key's server.
    const isFollowing = moves % 2 === 1;
    const outcome = await (isFollowing
      ? other({ ...call, waitUntil: call.waitUntil.atMost(0), willReturn: true })
      : wanted(call));
    if (outcome.type !== "refused") return outcome;
    const { failure } = outcome;
    if (failure !== ELSEWHERE.failure && !(isFollowing && failure.code === "ResourceExhausted")) return outcome;
    if (moves === MAX_MOVES) return refused(ELSEWHERE.failure);
  }
}
