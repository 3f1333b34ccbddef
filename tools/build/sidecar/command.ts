/** How the SDK image starts the sidecar; see maintainers/adr/0015-the-sidecar-starts-from-a-code-cache.md. */

/** The files of the sidecar, which lie beside the other bundles. */
export const SIDECAR_FILES = {
  loader: "sdk-sidecar.cjs",
  script: "sdk-sidecar-script.cjs",
  cache: "sdk-sidecar.cache",
} as const;

export const SIDECAR_HEAP_MIB = 48;

/**
 * None of these changes `v8.cachedDataVersionTag()`. A flag that does, such as `--jitless`, makes Node.js discard the bytecode of its
 * built-in modules and compile them again.
 */
export const SIDECAR_FLAGS: readonly string[] = [
  "--max-semi-space-size=1",
  `--max-old-space-size=${SIDECAR_HEAP_MIB}`,
  "--single-threaded-gc",
  "--v8-pool-size=1",
  // Reads the root certificates from SSL_CERT_FILE, which the sidecar overrides in a Pod. Node.js parses its bundled ones at every start.
  "--use-openssl-ca",
];

export const SIDECAR_ENVIRONMENT: Readonly<Record<string, string>> = {
  MALLOC_ARENA_MAX: "1",
  SSL_CERT_FILE: "/etc/ssl/certs/ca-certificates.crt",
};
