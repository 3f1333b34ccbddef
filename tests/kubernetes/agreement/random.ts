/** Sends random requests to both servers, one at a time. */
import type { JsonValue } from "#api/meta/json.ts";
import { DEFAULT_KUBERNETES_VERSION, kubernetesVersion } from "../../../tools/kubernetes-tools.ts";
import type { ApiResponse, ApiServer } from "./api-server.ts";
import { differences } from "./differences.ts";
import { normalised, withoutMessages } from "./normalise.ts";

/** Options for fast-check. */
export const RANDOM = {
  numRuns: Number(process.env.STADION_MUTATIONS ?? 300),
  endOnFailure: true,
};

export interface Answers {
  readonly kubernetes: JsonValue | undefined;
  readonly embedded: JsonValue | undefined;
  /** The differences between the responses. */
  readonly found: readonly string[];
}

/** The responses of both servers. The order of warnings is ignored. */
export async function answersOf(
  both: readonly ApiServer[],
  ask: (server: ApiServer) => Promise<ApiResponse>,
): Promise<Answers> {
  const [kubernetes, embedded] = await Promise.all(
    both.map(async (server) => {
      const { status, warnings, body } = await ask(server);
      return normalised({ status, warnings: [...warnings].toSorted(), body }, ["duel-"]);
    }),
  );
  // The embedded server has the pinned version's wording, so another version can agree only on what it accepts.
  const found =
    kubernetesVersion() === DEFAULT_KUBERNETES_VERSION
      ? differences(kubernetes, embedded)
      : differences(withoutMessages(kubernetes ?? null), withoutMessages(embedded ?? null));
  return { kubernetes, embedded, found };
}
