/** The modules below `src/`, and the modules that each may import. Every source file must belong to one. */
export const LAYERS: Readonly<Record<string, readonly string[]>> = {
  "api/meta": [],
  "api/core": ["api/meta"],
  "api/agones": ["api/meta", "api/core"],
  "api/autoscaling": ["api/meta", "api/core", "api/agones"],
  "api/allocation": ["api/meta", "api/core", "api/agones", "api/autoscaling"],
  "api/multicluster": ["api/meta", "api/core", "api/agones"],
  "api/endings": ["api/meta", "api/core", "api/agones", "api/allocation"],
  "api/definitions": [
    "api/meta",
    "api/core",
    "api/agones",
    "api/allocation",
    "api/autoscaling",
    "api/multicluster",
    "api/endings",
  ],
  "api/stadion": ["api/meta", "api/core"],
  rules: ["api"],
  proto: [],
  runtime: ["api"],
  net: ["api", "proto", "runtime"],
  supervision: ["api", "runtime"],
  kube: ["api", "rules", "runtime", "net"],
  "end-tracking": ["api", "rules", "runtime", "kube"],
  plugins: ["api", "runtime", "kube"],
  "local-kube/store": ["api/meta", "api/core", "runtime", "proto"],
  "local-kube/apiserver": ["api/meta", "api/core", "runtime", "net", "proto", "local-kube/store"],
  "local-kube/scheduler": ["api/meta", "api/core", "runtime", "kube"],
  "local-kube/node": ["api/meta", "api/core", "runtime", "net", "supervision", "kube"],
  "local-kube/gc": ["api/meta", "api/core", "runtime", "kube"],
  controllers: ["api", "rules", "runtime", "net", "kube", "end-tracking", "plugins"],
  allocation: ["api", "rules", "runtime", "net", "proto", "kube", "plugins"],
  sdkserver: ["api", "rules", "runtime", "net", "proto", "kube"],
  extensions: ["api", "rules", "runtime", "net", "kube", "allocation"],
  wrapper: ["api", "rules", "runtime", "net", "supervision"],
  ping: ["api", "runtime", "net"],
  check: ["api", "rules", "runtime", "net", "kube"],
  hooks: ["api", "rules", "runtime", "net", "kube", "check"],
  operations: ["api", "rules", "runtime", "net", "kube"],
  replay: ["api", "rules", "runtime", "controllers"],
  manager: ["api", "rules", "runtime", "kube", "end-tracking", "plugins", "controllers"],
  local: [
    "api",
    "rules",
    "runtime",
    "net",
    "kube",
    "plugins",
    "local-kube",
    "controllers",
    "allocation",
    "sdkserver",
    "extensions",
    "manager",
    "operations",
  ],
  diagnosis: ["api", "rules", "runtime", "kube", "end-tracking", "operations", "local", "wrapper"],
  dashboard: ["api", "rules", "operations", "diagnosis", "runtime", "net", "kube"],
  cli: [
    "api",
    "rules",
    "runtime",
    "net",
    "kube",
    "operations",
    "local",
    "diagnosis",
    "dashboard",
    "wrapper",
    "supervision",
    "replay",
    "check",
  ],
  "start-api": ["api", "rules", "runtime", "net", "kube", "local-kube", "operations", "local"],
  "index.ts": ["operations", "start-api"],
  bin: ["*"],
};

/** The files that may import from outside `src/`, and what they may import there. */
export const OUTSIDE_SRC: Readonly<Record<string, RegExp>> = {
  "start-api/ended-matches.ts": /^\.\.\/clients\/node\/src\//,
};

/** Decision files are pure: they may import only `api`, `rules` and each other. */
export const PURE_FILE = /(^|\/)decide-[^/]*\.ts$/;
export const PURE_IMPORTS: readonly string[] = ["api", "rules"];

/** Benchmarks build on `tests/`, and not the reverse. These files are exempt, because they test the benchmark of the bad days. */
export const TESTS_OF_BENCHMARKS: readonly string[] = [
  "tests/system/fleets/bad-days.test.ts",
  "tests/system/fleets/bad-days-results.test.ts",
];

/** The parts of `allocation/` below its listeners and its pipeline. Each may import only those after it. */
const ALLOCATION_ORDER = [
  "matches/",
  "route/",
  "engine.ts",
  "keys/",
  "write/",
  "select/",
  "admit/",
  "report/",
  "protocol/",
];

/** Imports that are forbidden within a module. Both patterns match paths below `src/`. */
export const FORBIDDEN: readonly { readonly from: RegExp; readonly to: RegExp; readonly why: string }[] = [
  {
    from: /^allocation\/[^/]+\//,
    to: /^allocation\/(pipeline|wire-allocator)\.ts$/,
    why: "composes the folders of allocation, so none of them may import it",
  },
  {
    from: /^allocation\/(?!serve\/|processor\/)/,
    to: /^allocation\/(serve|processor)\//,
    why: "belongs to a listener, which the rest of allocation may not import",
  },
  ...ALLOCATION_ORDER.map((part, at) => ({
    from: new RegExp(`^allocation/${part}`),
    to: new RegExp(`^allocation/(?!serve/|processor/|${ALLOCATION_ORDER.slice(at).join("|")})([^/]+/|engine\\.ts)`),
    why: `is not after it in ALLOCATION_ORDER, so allocation/${part.replace("/", "")} may not import it`,
  })),
  {
    from: /^allocation\/(?!(pipeline|wire-allocator|engine)\.ts$)[^/]+$/,
    to: /^allocation\/([^/]+\/|engine\.ts)/,
    why: "is built on the files that all of allocation shares, so they may not import it",
  },
  {
    from: /^allocation\/matches\/this-cluster\//,
    to: /^allocation\/matches\/(clusters|steps)\//,
    why: "is built on the service of one cluster, so matches/this-cluster may not import it",
  },
  {
    from: /^allocation\/matches\/clusters\//,
    to: /^allocation\/matches\/(this-cluster|steps)\//,
    why: "may not be imported by matches/clusters, which reaches every cluster through a Place",
  },
  {
    from: /^(cli|dashboard)\//,
    to: /^(rules\/endings\/(classify|match-outcome|stop-result)|rules\/match\/(end-cause|decide-check)|rules\/fleet\/diagnose)\.ts$/,
    why: "classifies ends or diagnoses fleets. Ask diagnosis/, so that every command and page says the same",
  },
  {
    from: /^(?!rules\/match\/)/,
    to: /^rules\/match\/(allocate|edit|reset)\.ts$/,
    why: "changes the state of a match, which other modules do through transition()",
  },
];
