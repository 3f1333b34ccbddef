/**
 * Resolves the imports between source files before Vitest sees them. Vitest would send each one to its main process, for the
 * module graph that only watch mode needs.
 */
import { readFileSync } from "node:fs";
import { registerHooks } from "node:module";

const ROOT = new URL("../../", import.meta.url);
const { imports } = JSON.parse(readFileSync(new URL("package.json", ROOT), "utf8")) as {
  readonly imports: Readonly<Record<string, string>>;
};

/** The URL of a built-in module or a source file, such as `./a.ts` or `#api/a.ts`. Undefined for any other import. */
function urlOf(specifier: string, parentUrl = ""): string | undefined {
  if (!parentUrl.startsWith(ROOT.href) || parentUrl.includes("/node_modules/")) return undefined;
  if (specifier.startsWith("node:")) return specifier;
  if (!specifier.endsWith(".ts")) return undefined;
  if (specifier.startsWith(".")) return new URL(specifier, parentUrl).href;
  const [module, ...path] = specifier.split("/");
  const target = imports[`${module}/*`]?.replace("*", path.join("/"));
  return target && new URL(target, ROOT).href;
}

registerHooks({
  resolve(specifier, context, next) {
    const url = urlOf(specifier, context.parentURL);
    return url ? { url, shortCircuit: true } : next(specifier, context);
  },
});
