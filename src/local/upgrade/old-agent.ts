import { StadionError } from "#operations/errors.ts";
import type { AgentIdentity } from "../agent.ts";

/** Throws `StadionError` for a running agent that only 0.13.0 or earlier can take over. A stopped data folder of any release opens. */
export function refuseOldAgent(agent: AgentIdentity | undefined): void {
  if (agent && !agent.stopping && /^0\.(\d|1[0-2])\./.test(agent.version))
    throw new StadionError(
      "Refused",
      `the running node agent must be 0.13.0 or later, but is ${agent.version}. Upgrade the cluster to 0.13.0 first, and wait until its "stadion status" shows no pending upgrade. Or end all matches with "stadion stop --end-servers"`,
    );
}
