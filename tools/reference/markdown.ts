/** Markdown helpers for reference pages: tables and generated blocks. */

/** A table row by column title. */
export type Row = Readonly<Record<string, string>>;

/** All rows of a page's tables that have a column of this title. */
export function rowsWith(page: string, column: string): readonly Row[] {
  const rows: Row[] = [];
  let titles: readonly string[] | undefined;
  for (const line of page.split("\n")) {
    if (!line.startsWith("|")) titles = undefined;
    else if (titles === undefined) titles = cells(line);
    else if (!/^\|[\s:|-]+\|$/.test(line) && titles.includes(column)) {
      const values = cells(line);
      rows.push(Object.fromEntries(titles.map((title, position) => [title, values[position] ?? ""])));
    }
  }
  return rows;
}

const cells = (line: string): readonly string[] =>
  line
    .trim()
    .slice(1, -1)
    .split(/(?<!\\)\|/)
    .map((cell) => cell.trim().replaceAll("\\|", "|"));

/** Strips the backticks from a cell that is a single code span. */
export const plain = (cell: string): string => /^`([^`]*)`$/.exec(cell)?.[1] ?? cell;

export const code = (text: string): string => `\`${text}\``;

export const withDefault = (meaning: string, value: string | undefined): string =>
  value ? `${meaning} (default: ${value})` : meaning;

export function table(titles: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (values: readonly string[]) =>
    `| ${values.map((value) => value.replaceAll("|", "\\|").replaceAll("\n", " ")).join(" | ")} |`;
  return [line(titles), `|${titles.map(() => "---").join("|")}|`, ...rows.map(line)].join("\n");
}

/** Replaces the content between each block's markers. Throws for a marker without a block, or a block without a marker. */
export function withBlocks(page: string, blocks: ReadonlyMap<string, string>): string {
  const left = new Set(blocks.keys());
  const written = page.replace(
    /(<!-- generated: (.+?) -->\n)[\s\S]*?(<!-- end -->)/g,
    (_, begin: string, name: string, end: string) => {
      if (!left.delete(name)) throw new Error(`no generated content for the marker ${JSON.stringify(name)}`);
      return `${begin}\n${blocks.get(name)}\n\n${end}`;
    },
  );
  if (left.size > 0) throw new Error(`the page has no marker for ${[...left].join(", ")}`);
  return written;
}
