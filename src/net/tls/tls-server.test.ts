/** @module-tag extra */
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { connect as connectHttp2 } from "node:http2";
import { connect as connectTcp } from "node:net";
import { Duplex } from "node:stream";
import { type ConnectionOptions, connect, type TLSSocket } from "node:tls";
import { describe, expect, onTestFinished, test } from "vitest";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { type HttpResponse, openDualProtocolServer } from "../connect/dual-protocol-server.ts";
import { type KeyAndCertificate, selfSignedCertificate } from "./self-signed.ts";
import { ClientTrust } from "./trust-anchors.ts";
import { createCertificate, type Signer } from "./x509.ts";

const issue = (profile: "ca" | "leaf", commonName: string, issuer?: { signer: Signer }) =>
  createCertificate({
    profile,
    subject: { commonName },
    issuedAt: Date.now(),
    ...(issuer && { issuer: issuer.signer }),
  });
const withChain = (client: KeyAndCertificate, ...chain: KeyAndCertificate[]) => ({
  key: client.key,
  certificate: [client, ...chain].map(({ certificate }) => certificate).join(""),
});

const addresses = ["127.0.0.1"];
const serving = await selfSignedCertificate({ commonName: "server", addresses, clock: new FakeClock(Date.now()) });
const [root, otherRoot] = [await issue("ca", "root"), await issue("ca", "other")];
const intermediate = await issue("ca", "intermediate", root);
const [direct, sibling] = [await issue("leaf", "direct", root), await issue("leaf", "sibling", root)];
const indirect = await issue("leaf", "indirect", intermediate);
const bystander = await issue("leaf", "bystander", otherRoot);
const selfSigned = await issue("leaf", "self-signed");

/** Responds at once, except to `/hold`. */
async function openServer(...trusted: KeyAndCertificate[]) {
  const trustOf = (list: KeyAndCertificate[]) =>
    ClientTrust.of(list.map((each) => new X509Certificate(each.certificate)));
  const clock = new FakeClock(Date.now());
  const held = Promise.withResolvers<HttpResponse>();
  const served: unknown[] = [];
  let changed = () => {};
  const clientAuthorities = {
    current: await trustOf(trusted),
    onChange: (listener: () => void) => (changed = listener),
  };
  const { port, close } = await openDualProtocolServer(
    ({ url }, response) => {
      served.push(url);
      if (url === "/hold") held.resolve(response);
      else response.end();
    },
    { host: "127.0.0.1", port: 0, clock, tls: { certificate: { current: serving, onChange() {} }, clientAuthorities } },
  );
  onTestFinished(() => close(0));
  const dial = (client?: KeyAndCertificate, options: ConnectionOptions = {}) => {
    const identity = client && { key: client.key, cert: client.certificate };
    const socket = connect({ host: "127.0.0.1", port, ca: serving.certificate, ...identity, ...options });
    onTestFinished(() => void socket.destroy());
    return socket.on("error", () => {});
  };
  const trust = async (...list: KeyAndCertificate[]) => {
    clientAuthorities.current = await trustOf(list);
    changed();
  };
  return { port, dial, trust, clock, served, held: held.promise };
}

const requestFor = (path: string) => `GET ${path} HTTP/1.1\r\nhost: a\r\n\r\n`;
const closed = (socket: TLSSocket) => new Promise((resolve) => socket.resume().once("close", resolve));

/** Whether a request on this connection gets a response. */
function isServed(socket: TLSSocket, path = "/"): Promise<boolean> {
  if (socket.destroyed) return Promise.resolve(false);
  socket.write(requestFor(path));
  return new Promise((resolve) => socket.once("data", () => resolve(true)).once("close", () => resolve(false)));
}

describe.each(["TLSv1.2", "TLSv1.3"] as const)("%s", (maxVersion) => {
  test("trusting one certificate does not trust its issuer, or a CA of that name", { tags: "main" }, async () => {
    const { dial } = await openServer(direct);
    const impostor = await issue("ca", "root");
    const forged = await issue("leaf", "direct", impostor);
    expect(await isServed(dial(direct, { maxVersion }))).toBe(true);
    for (const client of [
      undefined,
      sibling,
      withChain(sibling, root),
      withChain(forged, impostor),
      withChain(forged, direct),
    ])
      expect(await isServed(dial(client, { maxVersion }))).toBe(false);
  });

  test("clients of a trusted CA are accepted when other certificates that it issued are trusted individually", {
    tags: "main",
  }, async () => {
    const { dial } = await openServer(direct, await issue("leaf", "pinned", intermediate), root);
    for (const client of [direct, sibling, withChain(indirect, intermediate)])
      expect(await isServed(dial(client, { maxVersion }))).toBe(true);
  });

  test("a client without a certificate cannot resume another client's TLS session", async () => {
    const { dial } = await openServer(root);
    const first = dial(direct, { maxVersion });
    expect(await isServed(first)).toBe(true);
    expect(await isServed(dial(undefined, { maxVersion, session: first.getSession() }))).toBe(false);
  });
});

test("renegotiation is refused", { tags: "main" }, async () => {
  const socket = (await openServer(root)).dial(direct, { maxVersion: "TLSv1.2" });
  expect(await isServed(socket)).toBe(true);
  socket.renegotiate({}, () => {});
  socket.write(requestFor("/"));
  expect(await once(socket, "error")).toMatchObject([{ message: expect.stringContaining("no renegotiation") }]);
});

test.each([
  ["its CA", root, direct],
  ["its self-signed certificate", selfSigned, selfSigned],
  ["its individually trusted certificate", direct, direct],
  ["its intermediate CA", intermediate, indirect],
  ["the root of its chain", root, withChain(indirect, intermediate)],
  [
    "the root of a chain padded with trusted certificates",
    root,
    withChain(indirect, bystander, otherRoot, intermediate),
  ],
])("removing %s closes a client's connection, and no other", async (_, anchor, client) => {
  const { dial, trust } = await openServer(anchor, otherRoot);
  const [revoked, other] = [dial(client), dial(bystander)];
  expect([await isServed(revoked), await isServed(other)]).toEqual([true, true]);
  await trust(anchor, otherRoot, sibling);
  expect(await isServed(revoked)).toBe(true);
  await trust(otherRoot);
  expect([await isServed(revoked), await isServed(dial(client)), await isServed(other)]).toEqual([false, false, true]);
});

test("a revoked HTTP/1.1 client gets its running response, but no pipelined request is served", {
  tags: "main",
}, async () => {
  const { dial, trust, held, served } = await openServer(root, otherRoot);
  const socket = dial(direct);
  const response = isServed(socket, "/hold");
  await held;
  await trust(otherRoot);
  socket.write(requestFor("/late"));
  expect(await isServed(dial(bystander))).toBe(true);
  (await held).end();
  expect(await response).toBe(true);
  await closed(socket);
  expect(served).toEqual(["/hold", "/"]);
});

test("a revoked HTTP/2 client gets GOAWAY, and its running request is closed after five seconds", async () => {
  const { dial, trust, held, clock } = await openServer(root);
  const socket = dial(direct, { ALPNProtocols: ["h2"] });
  const session = connectHttp2("https://127.0.0.1", { createConnection: () => socket }).on("error", () => {});
  const stream = session.request({ ":path": "/hold" }).on("error", () => {});
  await held;
  await Promise.all([once(session, "goaway"), trust()]);
  expect(stream.closed).toBe(false);
  await Promise.all([new Promise((resolve) => stream.resume().once("close", resolve)), clock.advance(5000)]);
});

test("a handshake that began before its CA was removed is refused", async () => {
  const { dial, trust, port } = await openServer(root);
  const tcp = connectTcp(port, "127.0.0.1").on("error", () => {});
  const delayed = new Duplex({ read() {}, write: (chunk, _, done) => void tcp.write(chunk, done) });
  const socket = dial(direct, { socket: delayed });
  await once(tcp, "readable");
  await trust();
  tcp.on("data", (chunk) => delayed.push(chunk)).on("close", () => socket.destroy());
  await once(socket, "secureConnect");
  expect(await isServed(socket)).toBe(false);
});
