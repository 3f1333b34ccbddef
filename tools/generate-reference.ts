/** `npm run generate -- reference`: writes the generated blocks of `docs/reference/` and `maintainers/`. `--verify` only reports stale pages. */
import { writeFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { generatedPages, pagePath, readPage } from "./reference/pages.ts";

const { values } = parseArgs({ options: { verify: { type: "boolean", default: false } } });

for (const [name, page] of await generatedPages()) {
  if (!values.verify) writeFileSync(pagePath(name), page);
  else if (readPage(name) !== page) {
    console.error(`${pagePath(name)} is not up to date; run npm run generate -- reference`);
    process.exitCode = 1;
  }
}
