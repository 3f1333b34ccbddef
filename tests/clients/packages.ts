/** How each client is packaged, installed for its driver, and checked. */
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  buildConsumer,
  checkCsharpFormat,
  DOTNET,
  DOTNET_ENV,
  packNuget,
} from "#tests/conformance/toolchains/dotnet.ts";
import { type Command, ROOT, type Workspace } from "#tests/conformance/workspace.ts";

export interface ClientPackage {
  /** Returns the driver's command. */
  build(workspace: Workspace): Promise<Command>;
  /** Formatters, linters and type checkers. They throw to fail. */
  readonly checks?: Readonly<Record<string, (workspace: Workspace) => Promise<unknown>>>;
}

const DRIVERS = "tests/clients/drivers";
const NPM_INSTALL = ["npm", "install", "--prefer-offline", "--no-audit", "--no-fund", "--ignore-scripts"] as const;
const PYTHON_CONFIG = "clients/python/pyproject.toml";
const PYTHON_SOURCES = ["clients/python/src", `${DRIVERS}/python`];

function go(w: Workspace, ...args: readonly string[]): Promise<string> {
  w.copy("clients/go", "package");
  return w.run(["go", ...args], { cwd: w.copy(`${DRIVERS}/go`, "consumer") });
}

/** The client shares its build tools with the Python SDK. */
const python = async (w: Workspace, ...args: readonly string[]): Promise<string> =>
  w.run([await w.python("sdks/python/requirements-dev.txt"), "-m", ...args], { cwd: ROOT });

/** Installs the Python client, and returns the command for a script of its driver. */
export async function withPythonClient(w: Workspace, script: string): Promise<Command> {
  const [site, source] = [w.path("site"), w.copy("clients/python", "package")];
  rmSync(site, { recursive: true, force: true });
  await python(w, "pip", "install", "--no-index", "--no-build-isolation", "--target", site, source);
  // -S hides every other installed package. The client's own warning is the only one that is allowed.
  const warnings = ["-W", "error", "-W", "always:a world without a region"];
  return ["env", `PYTHONPATH=${site}`, "python3", "-S", ...warnings, join(ROOT, DRIVERS, "python", script)];
}

export const PACKAGES: Readonly<Record<string, ClientPackage>> = {
  // `npm run check` covers its types and lint.
  "client-node": {
    async build(w) {
      const cwd = w.copy("clients/node", "package");
      await w.run(NPM_INSTALL, { cwd });
      const tarball = join(cwd, (await w.run(["npm", "pack", "--silent"], { cwd })).trim());
      const consumer = w.copy(`${DRIVERS}/node`, "consumer");
      writeFileSync(join(consumer, "package.json"), "{}");
      await w.run([...NPM_INSTALL, tarball], { cwd: consumer });
      return [process.execPath, join(consumer, "driver.mjs"), "@stadion/client"];
    },
  },
  "client-go": {
    async build(w) {
      await go(w, "build", "-race", "-o", w.path("driver"), ".");
      return ["env", "GORACE=halt_on_error=1", w.path("driver")];
    },
    checks: {
      "go vet": (w) => go(w, "vet", ".", "stadion.dev/allocator"),
      "go test": (w) => w.run(["go", "test", "-race", "."], { cwd: w.copy("clients/go", "package") }),
      async gofmt(w) {
        const files = await w.run(["gofmt", "-s", "-l", "clients/go", `${DRIVERS}/go`], { cwd: ROOT });
        if (files) throw new Error(`Not formatted:\n${files}`);
      },
    },
  },
  "client-python": {
    build: (w) => withPythonClient(w, "driver.py"),
    checks: {
      "ruff format": (w) =>
        python(w, "ruff", "format", "--diff", "--no-cache", "--config", PYTHON_CONFIG, ...PYTHON_SOURCES),
      "ruff check": (w) => python(w, "ruff", "check", "--no-cache", "--config", PYTHON_CONFIG, ...PYTHON_SOURCES),
      mypy: (w) => python(w, "mypy", "--cache-dir", w.path("mypy"), "--config-file", PYTHON_CONFIG, ...PYTHON_SOURCES),
    },
  },
  // Compiler and analyzer warnings fail the build.
  "client-csharp": {
    async build(w) {
      await packNuget(w, "clients/csharp");
      const variables = Object.entries(DOTNET_ENV).map(([name, value]) => `${name}=${value}`);
      return ["env", ...variables, DOTNET, await buildConsumer(w, `${DRIVERS}/csharp`, "Driver")];
    },
    checks: { format: (w) => checkCsharpFormat(w, "clients/csharp", `${DRIVERS}/csharp`) },
  },
};

/** Their drivers make one call for each run. Compiler warnings fail the build. */
export const SNIPPETS: Readonly<Record<string, ClientPackage>> = {
  "snippet-java": {
    async build(w) {
      const sources = ["clients/snippets/Allocator.java", `${DRIVERS}/java/Main.java`];
      await w.run(["javac", "-Xlint:all", "-Werror", "-d", w.path("classes"), ...sources], { cwd: ROOT });
      return ["java", "-XX:TieredStopAtLevel=1", "-cp", w.path("classes"), "Main"];
    },
  },
};

export const ALL_CLIENTS: Readonly<Record<string, ClientPackage>> = { ...PACKAGES, ...SNIPPETS };
