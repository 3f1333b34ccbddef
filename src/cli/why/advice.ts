import type { EndReason } from "#api/endings/end-reason.ts";

/** What to try after a failure. */
export const ADVICE: Partial<Record<EndReason, string>> = {
  Crashed: "Read the game's output. A game that ends on purpose must call Shutdown() or exit with code 0.",
  OutOfMemory: "Raise resources.limits.memory of the game's container, or look for a leak.",
  HealthTimeout: "Look for a hang, and check that the game calls Health() within health.periodSeconds.",
  NeverReady: "The game must call Ready() and keep running. If it loads slowly, raise health.initialDelaySeconds.",
  CreateFailed: "Correct the template, or the quota or policy that rejected the Pod.",
  Evicted: "Set resource requests that cover what the game uses, and check the node's memory and disk.",
  PodFailed: "Check the Pod's activeDeadlineSeconds and the node's events.",
  MaxStartingSeconds: "Find out what delays the start, or raise lifetime.maxStartingSeconds.",
  MaxAllocatedSeconds: "Check that the game calls Shutdown() after a match, or raise lifetime.maxAllocatedSeconds.",
  NodeLost: "Check the node's events and your provider's log for a reboot, an outage or a reclaimed instance.",
  Drained: "Set eviction.safe to Never, so that drains wait for matches.",
  Preempted: "Give the game's Pods a higher priorityClassName.",
  PodDeleted: "Something other than Stadion deleted the Pod. The cluster's audit log names it.",
};
