/** Build options for the SDK server, which runs in every game Pod and therefore must load as little as possible. */
import { basename } from "node:path";
import type { BuildOptions, Plugin } from "esbuild";
import { SIDECAR_FILES } from "./sidecar/command.ts";

/** The options that shrink the bundle. V8 keeps the source text in memory. Names stay, for stack traces. */
const COMPACT = { minifyWhitespace: true, minifySyntax: true, lineLimit: 500 } satisfies BuildOptions;

const COMMON_JS = { format: "cjs", outExtension: { ".js": ".cjs" }, banner: {}, plugins: [] } satisfies BuildOptions;

/** Libraries that few sidecars load. Each gets a file of its own. */
const ON_DEMAND = ["ws", "yaml"];

const leaveOutUnused: Plugin = {
  name: "leave-out-unused",
  setup(build) {
    build.onResolve({ filter: new RegExp(`^(${ON_DEMAND.join("|")})$`) }, ({ path }) => ({
      path: `./sdk-sidecar-${path}.cjs`,
      external: true,
    }));
    // Building the kinds' schemas would cost memory in every Pod, and the sidecar validates nothing with them.
    build.onResolve({ filter: /^typebox(\/|$)/ }, () => ({
      errors: [{ text: "The sidecar must import only types from a module that defines a schema" }],
    }));
    // The loader runs the complete program instead.
    build.onResolve({ filter: /\/local-mode\.ts$/ }, ({ path }) => ({ path, external: true }));
  },
};

const nameOf = (file: string): string => basename(file, ".cjs");

/** The complete program, then the files of the image's sidecar. */
export const sdkServerBuilds = (entry: string): readonly BuildOptions[] => [
  // Local mode and the YAML parser go into chunks.
  { ...COMPACT, entryPoints: [entry], splitting: true, chunkNames: "sdk-server-[hash]" },
  {
    ...COMPACT,
    ...COMMON_JS,
    entryPoints: { [nameOf(SIDECAR_FILES.script)]: "src/bin/wiring/sdk-server-program.ts" },
    plugins: [leaveOutUnused],
    // A `vm.Script` has no `require`, `module` or `import()` of its own.
    banner: { js: "(function (require, module) {" },
    footer: { js: "})" },
    supported: { "dynamic-import": false },
  },
  {
    ...COMMON_JS,
    entryPoints: {
      [nameOf(SIDECAR_FILES.loader)]: "tools/build/sidecar/loader.ts",
      ...Object.fromEntries(ON_DEMAND.map((name) => [`sdk-sidecar-${name}`, name])),
    },
  },
];
