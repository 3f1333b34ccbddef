/** `stadion why --match-id` for an ID whose call was refused. */
import type { JsonValue } from "#api/meta/json.ts";
import { oneLine } from "#api/meta/printable.ts";
import { timeText } from "#api/meta/time.ts";
import { namespaceFlag } from "#api/meta/wording.ts";
import { describeRefusal, type Refusal } from "#diagnosis/allocations/decide-refusals.ts";
import { shellWord } from "#operations/hints.ts";
import { formatted, type OutputFormat } from "../output.ts";
import { listFacts } from "./format.ts";

/** `stadion` is the start of a suggested command. */
export async function formatRefusal(refusal: Refusal, output: OutputFormat, stadion: string): Promise<string> {
  const { matchId, namespace, fleet, time, traceId } = refusal;
  const summary = `Its request was refused ${describeRefusal(refusal)}`;
  if (output !== "table")
    return formatted({ kind: "Refusal", name: matchId, summary, ...refusal } as JsonValue, output);
  const hint =
    fleet && `For the fleet's state now: ${stadion} why fleet/${shellWord(fleet)}${namespaceFlag(namespace)}`;
  return [
    oneLine(`Match ${matchId}: ${summary}`),
    ...listFacts({ Refused: timeText(Date.parse(time)), Fleet: fleet, Trace: traceId }),
    ...(hint ? ["", oneLine(hint)] : []),
  ].join("\n");
}
