import { get } from "node:https";
import { Registry } from "@prometheus-io/client";
import { expect, test } from "vitest";
import { parseCertificates } from "#net/tls/pem.ts";
import type { KeyAndCertificate } from "#net/tls/self-signed.ts";
import { createAuthority } from "#net/tls/tls-authority.ts";
import { ClientTrust } from "#net/tls/trust-anchors.ts";
import { systemClock } from "#runtime/clock.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { allocatedAs, openTestService } from "#tests/process-harness/allocator-fixtures.ts";
import { authority, identity, MUTUAL_TLS } from "#tests/process-harness/guarded-service.ts";
import type { RejectedCaller } from "../report/observe.ts";
import { AccessReport, MAX_CERTIFICATE_LABELS } from "./access-report.ts";

test("many certificate names share one label, and do not displace tokens or earlier names", async () => {
  const registry = new Registry();
  const report = new AccessReport({ registry, clock: new FakeClock(), log });
  for (let at = 0; at < MAX_CERTIFICATE_LABELS + 7; at++) report.requested(`certificate:${at}`, "Allocated");
  for (const caller of ["certificate:0", "token:lobby"]) report.requested(caller, "Allocated");
  const { values = [] } = (await registry.getSingleMetric("stadion_allocator_requests_total")?.get()) ?? {};
  const counts = Object.fromEntries(values.map(({ labels, value }) => [labels.caller, value]));
  expect(values).toHaveLength(MAX_CERTIFICATE_LABELS + 2);
  expect(counts).toMatchObject({ "certificate:0": 2, other: 7, "token:lobby": 1 });
});

test.each([
  ["without", false],
  ["with", true],
])("%s tokens, a certificate that is no longer trusted is told from a stranger's", async (_, hasTokens) => {
  const rejected: RejectedCaller[] = [];
  const report = new AccessReport({ onRejected: (caller) => rejected.push(caller), clock: systemClock, log });
  const listeners: (() => void)[] = [];
  const clientAuthorities = { ...MUTUAL_TLS.clientAuthorities, onChange: (each: () => void) => listeners.push(each) };
  const { port } = await openTestService(async (request) => allocatedAs(request, "a"), {
    tls: { ...MUTUAL_TLS, clientAuthorities },
    tokens: hasTokens ? { store: { isLoaded: true, find: () => undefined } } : undefined,
    report,
  });
  const call = ({ key, certificate: cert }: KeyAndCertificate) =>
    new Promise((end) =>
      get({ host: "127.0.0.1", port, key, cert, ca: authority.certificate, agent: false }, (response) =>
        response.resume().on("end", end),
      ).on("error", end),
    );
  await call(identity);
  expect(report.certificatesInUse).toHaveLength(1);
  const other = await createAuthority({ commonName: "other", clock: systemClock });
  clientAuthorities.current = await ClientTrust.of(parseCertificates(other.certificate));
  for (const listener of listeners) listener();
  await call(identity);
  await call(await authority.issue({ commonName: "matchmaker" }));
  await expect.poll(() => rejected.map(({ isKnown }) => isKnown)).toEqual([true, false]);
});
