import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type ServerOptions } from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TLSSocket } from "node:tls";
import { expect, onTestFinished, test } from "vitest";
import { createAuthority } from "#net/tls/tls-authority.ts";
import { systemClock } from "#runtime/clock.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { describeApiFailure } from "../api-failure.ts";
import { inClusterAccess } from "../config/in-cluster.ts";
import { TransportError } from "./transport.ts";
import { httpsTransport } from "./transport-https.ts";

const authority = await createAuthority({ commonName: "ours", clock: systemClock });
const other = await createAuthority({ commonName: "another", clock: systemClock });
const certificate = await authority.issue({ commonName: "api", names: ["api.example"], addresses: ["127.0.0.1"] });
const client = await authority.issue({ commonName: "ann", organization: "system:masters" });

interface Seen {
  readonly path: string | undefined;
  readonly token: string | undefined;
  readonly user: string | undefined;
}

/** A server that echoes the path, token and client certificate name of each request. */
async function serve(options: ServerOptions = {}): Promise<string> {
  const server = createServer(
    { key: certificate.key, cert: certificate.certificate, ...options },
    (request, response) => {
      const { subject } = (request.socket as TLSSocket).getPeerCertificate();
      const seen: Seen = {
        path: request.url,
        token: request.headers.authorization,
        user: subject?.CN as string | undefined,
      };
      response.writeHead(200, { "content-type": "application/json" }).end(JSON.stringify({ seen }));
    },
  );
  server.listen(0, "127.0.0.1");
  await new Promise((resolve) => server.once("listening", resolve));
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
  });
  return `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

async function requestWith(access: Parameters<typeof httpsTransport>[0]): Promise<Seen> {
  const transport = httpsTransport(access);
  onTestFinished(() => transport.close());
  const reply = await transport.exchange({ method: "GET", path: "/version" });
  return (reply as unknown as { seen: Seen }).seen;
}

const namespace = "default";

test("sends the client certificate and the current token, under the server URL's path prefix", async () => {
  const server = await serve({ requestCert: true, ca: authority.certificate, rejectUnauthorized: true });
  let tokens = 0;
  const seen = await requestWith({
    server: `${server}/clusters/a/`,
    authority: authority.certificate,
    client: { certificate: client.certificate, key: client.key },
    token: async () => `token-${++tokens}`,
    namespace,
  });
  expect(seen).toEqual({ path: "/clusters/a/version", token: "Bearer token-1", user: "ann" });
});

test("verifies the server's CA and host name", async () => {
  const server = await serve();
  await expect(requestWith({ server, authority: other.certificate, namespace })).rejects.toThrow(TransportError);
  await expect(requestWith({ server, namespace })).rejects.toThrow(TransportError);
  await expect(
    requestWith({ server, authority: authority.certificate, serverName: "elsewhere.example", namespace }),
  ).rejects.toThrow(TransportError);
  expect(
    await requestWith({ server, authority: authority.certificate, serverName: "api.example", namespace }),
  ).toMatchObject({
    path: "/version",
  });
});

test("accepts any certificate when insecure is set", async () => {
  expect(await requestWith({ server: await serve(), insecure: true, namespace })).toMatchObject({ path: "/version" });
});

test("a token that cannot be read is a TransportError with its cause", async () => {
  const token = () => Promise.reject(new Error("the file is gone"));
  const error = await requestWith({ server: await serve(), insecure: true, token, namespace }).catch(
    (thrown) => thrown,
  );
  expect(error).toBeInstanceOf(TransportError);
  expect((error as Error).cause).toMatchObject({ message: "the file is gone" });
});

test("trusts a configured certificate that is not a self-signed root", async () => {
  const server = await serve();
  expect(await requestWith({ server, authority: certificate.certificate, namespace })).toMatchObject({
    path: "/version",
  });
  await expect(requestWith({ server, authority: client.certificate, namespace })).rejects.toThrow(TransportError);
});

test("a Pod picks up a rotated cluster CA", async () => {
  const folder = mkdtempSync(join(tmpdir(), "stadion-account-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, "token"), "secret");
  writeFileSync(join(folder, "ca.crt"), other.certificate);
  const env = { KUBERNETES_SERVICE_HOST: "127.0.0.1", KUBERNETES_SERVICE_PORT: new URL(await serve()).port };
  const clock = new FakeClock();
  const transport = httpsTransport(await inClusterAccess({ env, folder, clock }));
  onTestFinished(() => transport.close());
  const get = () => transport.exchange({ method: "GET", path: "/" }).catch(describeApiFailure);
  expect(await get()).toBe("TLS certificate verification failed");
  writeFileSync(join(folder, "ca.crt"), authority.certificate);
  await clock.advance(60_000);
  expect(await get()).toMatchObject({ seen: { token: "Bearer secret" } });
});

test("describeApiFailure reports an expired server certificate", async () => {
  const old = await createAuthority({ commonName: "old", clock: new FakeClock(Date.UTC(2000, 0)) });
  const { key, certificate: cert } = await old.issue({ commonName: "api", addresses: ["127.0.0.1"] });
  const access = { server: await serve({ key, cert }), authority: old.certificate, namespace };
  expect(await requestWith(access).catch(describeApiFailure)).toBe("API server certificate has expired");
});

test("checks an address as the server name against the certificate", async () => {
  const issued = await authority.issue({ commonName: "api", names: [], addresses: ["127.0.0.9"] });
  const server = await serve({ key: issued.key, cert: issued.certificate });
  const access = { server, namespace, authority: authority.certificate };
  expect(await requestWith({ ...access, serverName: "127.0.0.9" })).toMatchObject({ path: "/version" });
  await expect(requestWith({ ...access, serverName: "127.0.0.8" })).rejects.toThrow(TransportError);
  await expect(requestWith(access)).rejects.toThrow(TransportError);
});
