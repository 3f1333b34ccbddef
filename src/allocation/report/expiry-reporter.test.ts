import { X509Certificate } from "node:crypto";
import { Registry } from "@prometheus-io/client";
import { expect, onTestFinished, test } from "vitest";
import { ALLOCATIONDEMANDS } from "#api/allocation/coordination.ts";
import type { AllocatorToken } from "#api/allocation/token.ts";
import { timeText } from "#api/meta/time.ts";
import { decideExpiring } from "#diagnosis/allocations/decide-requests.ts";
import { selfSignedCertificate } from "#net/tls/self-signed.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { openAllocationWorld } from "#tests/controller-harness/allocation.ts";
import { ExpiryReporter } from "./expiry-reporter.ts";

const DAY_MS = 86_400_000;

test("credentials are reported from two weeks before they expire, and until they are replaced", async () => {
  const { clock, api, random } = await openAllocationWorld();
  const issue = (at: number) => selfSignedCertificate({ commonName: "old", clock: new FakeClock(at) });
  const fresh = await issue(clock.now());
  const lifeMs = new X509Certificate(fresh.certificate).validToDate.getTime() - clock.now();
  const old = await issue(clock.now() + 3 * DAY_MS - lifeMs);
  const token = (name: string, days?: number) =>
    ({ metadata: { name }, spec: { expiresAt: days && timeText(clock.now() + days * DAY_MS) } }) as AllocatorToken;
  const tokens = [token("never"), token("later", 15), token("expired", -1)];
  const certificate = { current: fresh, onChange() {} };
  const callers = { certificatesInUse: [] as X509Certificate[] };
  const registry = new Registry();
  const reporter = new ExpiryReporter(
    { server: "allocator", tls: { certificate }, tokens: { list: () => tokens }, callers },
    { client: api.client, registry, clock, random, log },
  );
  const stop = new AbortController();
  void reporter.run(stop.signal);
  onTestFinished(() => stop.abort());
  const demandsLater = async (ms: number) => {
    await clock.advance(ms);
    return (await api.client.list(ALLOCATIONDEMANDS)).items;
  };
  expect(await demandsLater(60_000)).toEqual([]);

  tokens.push(token("soon", 13));
  certificate.current = old;
  callers.certificatesInUse.push(new X509Certificate(old.certificate));
  const names = decideExpiring(await demandsLater(600_000), clock.now()).map(({ name }) => name);
  expect(names).toEqual(["allocator", "client old", "soon"]);
  expect(await registry.metrics()).toContain('{kind="Token",name="soon"}');

  tokens.pop();
  certificate.current = fresh;
  callers.certificatesInUse.pop();
  expect(decideExpiring(await demandsLater(10_000), clock.now())).toEqual([]);
  expect(await registry.metrics()).not.toContain('soon"');
});
