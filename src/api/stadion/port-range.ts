/** Ports of one machine, both ends included. */
export interface PortRange {
  readonly first: number;
  readonly last: number;
}

/** How many ports a range has. */
export const sizeOf = ({ first, last }: PortRange): number => last - first + 1;
