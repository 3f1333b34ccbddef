/** Keeps the port ranges of games and SDK servers apart. */
import { type PortRange, SDK_PORTS, sizeOf } from "#api/stadion/port-range.ts";
import { StadionError } from "#operations/errors.ts";

/** The lowest port that the SDK range can move to. */
const LOWEST = 10_000;
/** Enough for a thousand game servers. */
const MIN_PORTS = 2_000;

const overlap = (a: PortRange, b: PortRange): boolean => a.first <= b.last && b.first <= a.last;
const named = ({ first, last }: PortRange): string => `${first}-${last}`;

/** The requested range, else the default one or, if games overlap it, the larger range beside them. Throws `StadionError`. */
export function sdkPortsBeside(games: PortRange, asked?: PortRange): PortRange {
  if (asked) return checked(asked, games);
  if (!overlap(SDK_PORTS, games)) return SDK_PORTS;
  const below = { first: LOWEST, last: games.first - 1 };
  const above = { first: games.last + 1, last: SDK_PORTS.last };
  const longer = sizeOf(below) > sizeOf(above) ? below : above;
  if (sizeOf(longer) >= MIN_PORTS) return longer;
  throw new StadionError(
    "Usage",
    `--game-ports ${named(games)} must leave SDK servers ${MIN_PORTS} ports in a row between ${LOWEST} and ${SDK_PORTS.last}: use a smaller range, or set --sdk-ports`,
  );
}

function checked(asked: PortRange, games: PortRange): PortRange {
  const invalid = (rule: string) => new StadionError("Usage", `--sdk-ports ${named(asked)} must ${rule}`);
  if (overlap(asked, games)) throw invalid(`not overlap --game-ports ${named(games)}`);
  if (sizeOf(asked) < 2) throw invalid("have two ports for each game server");
  return asked;
}
