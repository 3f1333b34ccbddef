/** Programs that run beside Stadion in a cluster, compiled from pinned Go modules and cached per user. */
import { execFileSync } from "node:child_process";
import { hash } from "node:crypto";
import { cpSync, existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { CACHE } from "./kubernetes-tools.ts";

/** These versions share one version of the Kubernetes libraries, which are then compiled once. */
const MODULES = {
  "sigs.k8s.io/karpenter": "v1.14.1",
  "sigs.k8s.io/kwok": "v0.8.0",
  "github.com/cert-manager/cert-manager": "v1.21.3",
  "github.com/fluxcd/pkg/runtime": "v0.112.0",
};

/** The Go package of each program. A relative one is in `tools/neighbours`. */
const PROGRAMS = {
  karpenter: "sigs.k8s.io/karpenter/kwok",
  kwok: "sigs.k8s.io/kwok/cmd/kwok",
  "cert-manager": "./cert-manager",
  "flux-health": "./flux-health",
};

export type Neighbour = keyof typeof PROGRAMS;

const REQUIREMENTS = Object.entries(MODULES).map(([module, version]) => `require ${module} ${version}\n`);
const PREFIX = join(CACHE, `neighbours-${hash("sha256", REQUIREMENTS.join("")).slice(0, 8)}`);
const SOURCES = join(import.meta.dirname, "neighbours");

/** The path of a program. Its name changes with its source, so that an edit leads to a new build. */
export function neighbour(name: Neighbour): string {
  const source = PROGRAMS[name].startsWith(".") ? readFileSync(join(SOURCES, name, "main.go")) : "";
  return join(PREFIX, "bin", `${name}-${hash("sha256", source).slice(0, 8)}`);
}

/** A file or folder of a module, such as its CRDs. Call it after `installNeighbour`. */
export function moduleFile(module: keyof typeof MODULES, path: string): string {
  const modules = execFileSync("go", ["env", "GOMODCACHE"], { encoding: "utf8" }).trim();
  return join(modules, `${module}@${MODULES[module]}`, path);
}

export function installNeighbour(name: Neighbour): void {
  if (existsSync(neighbour(name))) return;
  console.error(`Compiling ${name} in ${PREFIX}`);
  mkdirSync(join(PREFIX, "bin"), { recursive: true });
  cpSync(SOURCES, PREFIX, { recursive: true });
  writeFileSync(join(PREFIX, "go.mod"), `module neighbours\ngo 1.27\n${REQUIREMENTS.join("")}`);
  // Unoptimised code compiles faster, and these programs mostly wait.
  const flags = ["-mod=mod", "-trimpath", "-gcflags=all=-N -l -dwarf=false", "-ldflags=-s -w"];
  const env = { ...process.env, CGO_ENABLED: "0" };
  execFileSync("go", ["build", ...flags, "-o=program", PROGRAMS[name]], { cwd: PREFIX, env, stdio: "inherit" });
  renameSync(join(PREFIX, "program"), neighbour(name));
}
