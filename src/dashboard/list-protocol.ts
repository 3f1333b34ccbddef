/** What all lists of the page have in common. */

/** Game server states, grouped for display. A Ready server that cannot be allocated is Unavailable. */
export const PHASES = ["Allocated", "Reserved", "Ready", "Unavailable", "Starting", "Failed", "Stopping"] as const;
export type Phase = (typeof PHASES)[number];

export interface Page<T> {
  readonly items: readonly T[];
  readonly total: number;
  readonly offset: number;
  /** From 1. */
  readonly number: number;
}

export interface Ref {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
}
