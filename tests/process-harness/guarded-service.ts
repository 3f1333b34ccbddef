import { Registry } from "@prometheus-io/client";
import type { Allocate } from "#allocation/outcome.ts";
import { AccessReport } from "#allocation/serve/access-report.ts";
import type { AllocatorServiceOptions } from "#allocation/serve/allocator-service.ts";
import { TokenStore } from "#allocation/serve/token-store.ts";
import type { Permission } from "#api/allocation/permissions.ts";
import { ALLOCATORTOKENS } from "#api/allocation/token.ts";
import type { Client } from "#kube/client.ts";
import { tokenHash } from "#net/http/bearer-token.ts";
import { parseCertificates } from "#net/tls/pem.ts";
import { createAuthority } from "#net/tls/tls-authority.ts";
import { ClientTrust } from "#net/tls/trust-anchors.ts";
import { createToken } from "#operations/tokens.ts";
import { systemClock } from "#runtime/clock.ts";
import { createLogger } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { openTestService, runDuringTest } from "#tests/process-harness/allocator-fixtures.ts";
import { eventually } from "#tests/process-harness/eventually.ts";

export const authority = await createAuthority({ commonName: "studio", clock: systemClock });
export const identity = await authority.issue({
  commonName: "matchmaker",
  names: ["localhost"],
  addresses: ["127.0.0.1"],
});
export const MUTUAL_TLS = {
  certificate: { current: identity, onChange() {} },
  clientAuthorities: { current: await ClientTrust.of(parseCertificates(authority.certificate)), onChange() {} },
};

export const bearer = (token: string) => ({ headers: { authorization: `Bearer ${token}` } });

/** An allocator service that accepts the tokens of `client`'s cluster. It has a fake clock, and records its log. */
export async function openGuardedService(
  { client, allocate }: { readonly client: Client; readonly allocate: Allocate },
  options: Partial<AllocatorServiceOptions> = {},
) {
  const clock = new FakeClock(Date.now());
  const lines: Record<string, unknown>[] = [];
  const log = createLogger({
    source: "test",
    level: "warn",
    destination: { write: (line) => lines.push(JSON.parse(line)) },
  });
  const registry = new Registry();
  const store = new TokenStore(client, { clock, log });
  runDuringTest(store);
  await store.ready();
  const report = new AccessReport({ registry, clock, log });
  const { port } = await openTestService(allocate, { tokens: { store }, report, clock, log, ...options });
  const until = (condition: () => unknown) =>
    eventually(() => condition() || Promise.reject(new Error("the watch has not delivered the change")), { every: 5 });
  const hashes = new Map<string, string>();
  return {
    port,
    clock,
    lines,
    registry,
    create: async (
      name: string,
      namespaces = ["default"],
      expiresAt?: number,
      permissions?: Permission[],
    ): Promise<string> => {
      const token = await createToken(client, name, namespaces, expiresAt, permissions);
      hashes.set(name, tokenHash(token));
      await until(() => store.find(tokenHash(token)));
      return token;
    },
    revoke: async (name: string): Promise<void> => {
      await client.delete(ALLOCATORTOKENS, "", name);
      await until(() => !store.find(hashes.get(name) ?? ""));
    },
  };
}
