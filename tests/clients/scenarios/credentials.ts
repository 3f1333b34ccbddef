/** Tokens and certificates. */
import { once } from "node:events";
import { mkdtempSync, writeFileSync } from "node:fs";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { createServer } from "node:tls";
import { expect, inject, onTestFinished } from "vitest";
import { intermediateCa } from "#net/testing/intermediate-ca.ts";
import { createAuthority } from "#net/tls/tls-authority.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { authority, Cluster, identity, MTLS, TLS } from "../clusters.ts";
import type { Scenarios } from "../scenarios.ts";

const SECRET = "hunter2-secret";
const stranger = await createAuthority({ commonName: "stranger", clock });
const untrusted = await stranger.issue({ commonName: "matchmaker" });

function file(content: string): string {
  const path = join(mkdtempSync(join(inject("runFolder"), "f-")), "file");
  writeFileSync(path, content);
  return path;
}

const withoutSecret = (kind: string, secret = SECRET) => ({ kind, text: expect.not.stringContaining(secret) });

export const CREDENTIALS: Scenarios = {
  async "a token works over TLS in its namespaces, and its file is read again"(open) {
    const cluster = await Cluster.open("a", "b");
    const { token, tokens } = await cluster.acceptToken();
    const url = await cluster.serve({ tls: MTLS, tokens });
    const ca = authority.certificate;
    await expect((await open({ url, ca })).allocate()).rejects.toMatchObject({ kind: "NotAuthorized" });
    const tokenFile = file(SECRET);
    const client = await open({ url, ca, tokenFile, timeoutMs: 600_000 });
    await expect(client.allocate()).rejects.toMatchObject(withoutSecret("NotAuthorized"));
    writeFileSync(tokenFile, `${token}\n`);
    await client.allocate();
    writeFileSync(tokenFile, "");
    await client.allocate();
    const outOfScope = await open({ url, ca, token, namespace: "other" });
    await expect(outOfScope.allocate()).rejects.toMatchObject(withoutSecret("NotAuthorized", token));
  },

  async "mTLS follows rotated files, and keeps the last good pair while they are incomplete"(open) {
    const url = await (await Cluster.open("a", "b")).serve({ tls: MTLS });
    const [caFile, certFile, keyFile] = [file(stranger.certificate), file(untrusted.certificate), file(untrusted.key)];
    const client = await open({ url, caFile, certFile, keyFile, timeoutMs: 600_000 });
    await expect(client.allocate()).rejects.toMatchObject({ kind: "NotAuthorized" });
    writeFileSync(caFile, authority.certificate);
    await expect(client.allocate()).rejects.toMatchObject({ kind: "NotAuthorized" });
    writeFileSync(certFile, identity.certificate);
    writeFileSync(keyFile, identity.key);
    await client.allocate();
    writeFileSync(certFile, untrusted.certificate);
    await client.allocate();
  },

  async "the allocator's certificate must name its address"(open) {
    const current = await authority.issue({ commonName: "elsewhere", addresses: ["127.0.0.2"] });
    const url = await (await Cluster.open("a")).serve({ tls: { certificate: { ...TLS.certificate, current } } });
    const client = await open({ url, ca: authority.certificate });
    await expect(client.allocate()).rejects.toMatchObject({ kind: "NotAuthorized" });
  },

  async "an intermediate CA is enough, without its root"(open) {
    const { authority: ca, client: current } = await intermediateCa();
    const url = await (await Cluster.open("a", "b")).serve({ tls: { certificate: { ...TLS.certificate, current } } });
    expect(await (await open({ url, ca })).allocate()).toMatchObject({ endpoint: url });
  },

  async "a token is not blamed when a load balancer has no allocator behind it"(open) {
    const balancer = createServer({ cert: identity.certificate, key: identity.key }, (socket) =>
      socket.on("error", () => {}).once("data", () => socket.destroy()),
    );
    await once(balancer.listen(0, "127.0.0.1"), "listening");
    onTestFinished(() => void balancer.close());
    const url = `https://127.0.0.1:${(balancer.address() as AddressInfo).port}`;
    const client = await open({ url, ca: authority.certificate, token: SECRET, timeoutMs: 500 });
    await expect(client.allocate()).rejects.toMatchObject({ kind: "Unavailable" });
  },

  // Opening a client does not connect, so these names are never looked up.
  async "unsafe or unusable options are refused, without showing a secret"(open) {
    const [url, token] = ["https://allocator.invalid", SECRET];
    const refused = [
      { url: "http://allocator.invalid", token },
      { url: [url, "http://127.0.0.1.invalid"], tokenFile: file(token) },
      { url: "http://127.0.0.1", ca: authority.certificate },
      { url: `https://user:${SECRET}@allocator.invalid` },
      { url: `${url}?token=${SECRET}` },
      { url: "allocator.invalid:443" },
      { url: [] },
      { url, token: `${SECRET}\nother: header` },
      { url, token, tokenFile: file(token) },
      { url, tokenFile: SECRET },
      { url, tokenFile: file("") },
      { url, ca: "not a certificate" },
      { url, certFile: file(identity.certificate) },
      { url, certFile: file(identity.certificate), keyFile: file(untrusted.key) },
      { url, timeoutMs: -1 },
    ];
    for (const options of refused)
      await expect(open(options), JSON.stringify(options)).rejects.toMatchObject(withoutSecret("InvalidRequest"));
    await open({ url: [url, "http://localhost:1", "http://[::1]:1", "http://127.0.0.2:1"], token });
  },

  async "a token that a proxy echoes is left out of the error"(open) {
    const endpoint = await (await Cluster.open()).endpoint();
    endpoint.always = { status: 403, body: JSON.stringify({ message: `refused Bearer ${SECRET}` }) };
    const client = await open({ url: endpoint.url, token: SECRET });
    await expect(client.allocate()).rejects.toMatchObject(withoutSecret("NotAuthorized"));
  },
};
