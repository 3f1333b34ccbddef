/** The options of `stadion start`, including the global ones. */
const OPTIONS = [
  "data-dir",
  "kubeconfig",
  "context",
  "in-cluster",
  "api-port",
  "allocator-port",
  "allocator-address",
  "allocator-allowed-hosts",
  "allocator-client-permissions",
  "allocator-mtls",
  "allocator-tokens",
  "metrics-port",
  "match-history-limit",
  "tracing",
  "node-address",
  "node-cpu",
  "node-memory",
  "game-ports",
  "sdk-allowed-hosts",
  "sdk-ports",
  "feature-gates",
  "keep-servers",
  "quick-start",
];

/**
 * Stadion's flags that npm consumed because `--` was missing, as in `npm start --keep-servers`.
 * @param {Readonly<Record<string, string | undefined>>} env
 * @returns {readonly string[]}
 */
export function takenByNpm(env) {
  return OPTIONS.flatMap((option) => {
    const value = env[`npm_config_${option.replaceAll("-", "_")}`];
    if (value === undefined) return [];
    // npm sets a negated flag to the empty string.
    return value === "" ? [`--no-${option}`] : [`--${option}`];
  });
}
