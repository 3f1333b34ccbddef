/**
 * Writes the tables of the built-in Kubernetes types that are checked in: OpenAPI definitions (structure only) and
 * protobuf field tables. They come from the published Go modules of Kubernetes, and from nothing else.
 *
 *     node tools/generate-kubernetes-tables.ts [--verify]
 *
 * The Go module cache must hold `k8s.io/kubernetes`, `api`, `apimachinery`, `apiextensions-apiserver` and `kube-aggregator` in both
 * versions below. `--verify` writes nothing and exits 1 when a checked-in table differs.
 */
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { GoSources } from "./kubernetes-tables/go-sources.ts";
import { type Definitions, openApiDefinitions, withNewerPodFields } from "./kubernetes-tables/openapi.ts";
import { protobufTables } from "./kubernetes-tables/protobuf.ts";

/** The version that the local API server implements. */
const VERSION = "1.35.0";
/** Pod templates also accept the fields that were added up to this version. */
const NEWEST_VERSION = "1.38.0-rc.0";
const root = join(import.meta.dirname, "..");

const { values } = parseArgs({ options: { verify: { type: "boolean", default: false } } });
const modules = join(execFileSync("go", ["env", "GOMODCACHE"], { encoding: "utf8" }).trim(), "k8s.io");

/** `k8s.io/kubernetes@v1.35.0` goes with `k8s.io/api@v0.35.0`. */
const sourcesOf = (version: string): GoSources =>
  new GoSources((module) => join(modules, `${module}@${version.replace(/^1/, "v0")}`));

function definitionsOf(version: string): Definitions {
  const swagger = readFileSync(join(modules, `kubernetes@v${version}`, "api/openapi-spec/swagger.json"), "utf8");
  return openApiDefinitions(JSON.parse(swagger), sourcesOf(version));
}

const tables: Record<string, object> = {
  "src/api/core/kubernetes-schemas.generated.json": {
    definitions: withNewerPodFields(definitionsOf(VERSION), definitionsOf(NEWEST_VERSION)),
  },
  "src/local-kube/apiserver/protobuf/protobuf-tables.generated.json": protobufTables(sourcesOf(VERSION)),
};

for (const [path, table] of Object.entries(tables)) {
  const text = linePerEntry(table);
  const file = join(root, path);
  if (!values.verify) writeFileSync(file, text);
  else if (readFileSync(file, "utf8") !== text) {
    console.error(`${path} does not match Kubernetes ${VERSION}; run npm run generate -- kubernetes`);
    process.exitCode = 1;
  }
}

/** Compact JSON with each entry of the two outer levels on its own line, so that changes can be read. */
function linePerEntry(table: object): string {
  const entries = Object.entries(table).map(
    ([name, members]) =>
      `${JSON.stringify(name)}:{\n${Object.entries(members as object)
        .map(([key, value]) => `${JSON.stringify(key)}:${JSON.stringify(value)}`)
        .join(",\n")}\n}`,
  );
  return `{\n${entries.join(",\n")}\n}\n`;
}
