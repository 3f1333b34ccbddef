/** Prints the ended servers that a selector finds. */
import type { EndedServer } from "#diagnosis/ends/ended-servers.ts";
import { textTable } from "../output.ts";

/** How many ended servers a command shows for one selector. */
export const MAX_SHOWN = 10;

/** Empty if all of them are shown. */
export const describeOmitted = ({ length }: readonly unknown[]): string[] =>
  length > MAX_SHOWN ? [`Showing the newest ${MAX_SHOWN} of ${length} ended servers that match.`] : [];

export function endedTable(ended: readonly EndedServer[], withNamespaces: boolean): string {
  const rows = ended
    .slice(0, MAX_SHOWN)
    .map(({ namespace, name, fleet, endedAt, ending, log }) => [
      namespace,
      name,
      ending?.reason ?? log?.reason ?? "<unknown>",
      fleet ?? "<none>",
      new Date(endedAt).toISOString().replace(/\.\d+/, ""),
    ]);
  const cells = (row: readonly string[]) => row.slice(withNamespaces ? 0 : 1);
  return textTable(cells(["NAMESPACE", "ENDED SERVER", "REASON", "FLEET", "ENDED"]), rows.map(cells));
}
