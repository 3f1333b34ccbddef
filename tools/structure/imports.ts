/** Finds imports that violate the layering rules. */
import { readFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { parseSync } from "oxc-parser";
import { FORBIDDEN, LAYERS, OUTSIDE_SRC, PURE_FILE, PURE_IMPORTS, TESTS_OF_BENCHMARKS } from "./layers.ts";

export interface ImportError {
  readonly file: string;
  readonly imports: string;
  readonly why: string;
}

/** Module specifiers of a file: static, dynamic and re-exported. */
function specifiers(path: string): readonly string[] {
  const text = readFileSync(path, "utf8");
  const { module, errors } = parseSync(path, text);
  if (errors.length > 0) throw new Error(`${path}: ${errors[0]?.message}`);
  return [
    ...module.staticImports.map(({ moduleRequest }) => moduleRequest.value),
    ...module.staticExports.flatMap(({ entries }) =>
      entries.flatMap(({ moduleRequest }) => moduleRequest?.value ?? []),
    ),
    ...module.dynamicImports.map(({ moduleRequest }) =>
      text.slice(moduleRequest.start, moduleRequest.end).replace(/^["'`]|["'`]$/g, ""),
    ),
  ];
}

/** The path below `src/` that a specifier names, or undefined for packages. */
function target(src: string, file: string, specifier: string): string | undefined {
  if (specifier.startsWith("#")) return specifier.slice(1);
  if (specifier.startsWith(".")) return relative(src, join(dirname(file), specifier));
  return undefined;
}

/** The module that contains a path under `src/`. The longest match wins. */
function layerOf(path: string): string | undefined {
  const names = Object.keys(LAYERS).filter((layer) => path === layer || path.startsWith(`${layer}/`));
  return names.sort((a, b) => b.length - a.length)[0];
}

const within = (path: string, layers: readonly string[]) =>
  layers.some((layer) => layer === "*" || path.startsWith(`${layer}/`));

/** Tests may also import from outside `src/`. All other files must follow `LAYERS` and `FORBIDDEN`. */
export function importErrors(src: string, files: readonly string[]): readonly ImportError[] {
  const violations: ImportError[] = [];
  for (const file of files) {
    const own = relative(src, file);
    const layer = layerOf(own);
    if (!layer) {
      violations.push({ file: own, imports: "", why: "is not in any module of tools/structure/layers.ts" });
      continue;
    }
    for (const specifier of specifiers(file)) {
      const path = target(src, file, specifier);
      if (path === undefined) continue;
      for (const why of brokenRules(own, layer, path)) violations.push({ file: own, imports: specifier, why });
    }
  }
  return violations;
}

/** Both paths are relative to `src/`. */
function* brokenRules(own: string, layer: string, path: string): Generator<string> {
  if (own.endsWith(".test.ts")) return;
  const isOutside = path.startsWith("..");
  const isShared = path.endsWith("package.json") || OUTSIDE_SRC[own]?.test(path);
  if (isOutside && !isShared) yield "leaves src";
  else if (PURE_FILE.test(own) && !within(path, PURE_IMPORTS) && !PURE_FILE.test(path))
    yield "decide files must be pure: they may import only api, rules and other decide files";
  else if (!isOutside && !within(path, [layer, ...(LAYERS[layer] ?? [])])) yield `${layer} may not import this module`;
  for (const { from, to, why } of FORBIDDEN) if (from.test(own) && to.test(path)) yield why;
}

/** Finds the imports from `tests/` to `benchmarks/`. The files in the result are relative to `root`. */
export function benchmarkImports(root: string, files: readonly string[]): readonly ImportError[] {
  const why = "is part of a benchmark. Move what tests share with benchmarks to tests/";
  return files.flatMap((path) => {
    const file = relative(root, path);
    if (!file.startsWith("tests/") || TESTS_OF_BENCHMARKS.includes(file)) return [];
    return specifiers(path)
      .filter((specifier) => target(root, path, specifier)?.startsWith("benchmarks/"))
      .map((imports) => ({ file, imports, why }));
  });
}

/** Finds import cycles, including those through types. Each is a list of paths below `src/` that ends where it began. */
export function importCycles(src: string, files: readonly string[]): readonly (readonly string[])[] {
  const imports = new Map(
    files.map((file) => [relative(src, file), specifiers(file).flatMap((each) => target(src, file, each) ?? [])]),
  );
  const cycles: string[][] = [];
  const visited = new Set<string>();
  const visit = (file: string, path: readonly string[]): void => {
    if (path.includes(file)) cycles.push([...path.slice(path.indexOf(file)), file]);
    if (visited.has(file)) return;
    visited.add(file);
    for (const next of new Set(imports.get(file))) visit(next, [...path, file]);
  };
  for (const file of imports.keys()) visit(file, []);
  return cycles;
}
