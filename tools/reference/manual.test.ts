/** The manual stays short, and its reference shows what it describes. */
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { ROOT } from "./sources.ts";

const MAX_WORDS = 146_500;

const read = (file: string): string => readFileSync(join(ROOT, file), "utf8");
const pages = (pattern: string): string[] => globSync(pattern, { cwd: ROOT });

/** True if a `console` block has a command that is followed by output. An indented line continues its command. */
const hasExample = (page: string): boolean =>
  [...page.matchAll(/^```console\n(.*?)^```$/gms)].some(([, block = ""]) =>
    /^\$ .*\n(?:(?: .*|\.\.\.)\n)*(?![$ ]|\.\.\.\n)./m.test(block),
  );

test("the README, the manual and the maintainers' pages have at most 146,500 words, as wc -w counts them", () => {
  const files = ["README.md", ...pages("{docs,maintainers}/**/*.md")];
  const words = files.flatMap((file) => read(file).match(/\S+/g) ?? []);
  expect(words.length, "leave out rare cases, and what repeats the code").toBeLessThanOrEqual(MAX_WORDS);
});

test("every reference page has an example with its result", () => {
  const reference = pages("docs/reference/**/*.md");
  expect(reference).not.toEqual([]);
  expect(reference.filter((file) => !hasExample(read(file)))).toEqual([]);
});

test.each([
  ["$ a\nresult", true],
  ["$ a |\n    b\n...\nresult", true],
  ["$ a\n$ b", false],
  ["$ a |\n    b\n...", false],
])("%j has a result: %s", (block, expected) => {
  expect(hasExample(`\`\`\`console\n${block}\n\`\`\`\n`)).toBe(expected);
});

test("the index links to every page", () => {
  const index = read("docs/README.md");
  const others = pages("docs/{,guides/,reference/}*.md").filter((file) => file !== "docs/README.md");
  expect(others.filter((file) => !index.includes(`(${file.slice("docs/".length)})`))).toEqual([]);
});
