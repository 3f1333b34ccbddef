/** What a plain `npm test` runs, and what it leaves for `npm run test:slow`. See tests/README.md. */
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";

const LEFT_OUT = "slow||(extra&&!main)";
/** The arguments that select the two tiers. */
export const FAST_TIER = `--tagsFilter=!(${LEFT_OUT})`;
export const SLOW_TIER = `--tagsFilter=${LEFT_OUT}`;

export const isInSlowTier = (tags: readonly string[]): boolean =>
  tags.includes("slow") || (tags.includes("extra") && !tags.includes("main"));

/** The test files whose opening comment puts all their tests in the slow tier. Vitest would load each only to skip them. */
export function slowFiles(root: string): string[] {
  return globSync("{src,examples,tools,benchmarks,tests}/**/*.test.ts", { cwd: root }).filter((file) => {
    const source = readFileSync(join(root, file), "utf8");
    const [comment = ""] = /^\/\*\*.*?\*\//s.exec(source) ?? [];
    const tags = Array.from(comment.matchAll(/\*\s*@module-tag\s+([\w-]+)/g), ([, tag = ""]) => tag);
    return isInSlowTier(source.includes('"main"') ? [...tags, "main"] : tags);
  });
}
