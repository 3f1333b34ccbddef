/** @module-tag extra */
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { listen } from "#net/http/listen.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { httpsTransport } from "../transport/transport-https.ts";
import { type ExecPlugin, execCredentials } from "./exec-credentials.ts";

const apiVersion = "client.authentication.k8s.io/v1";
const plugin = (script: string): ExecPlugin => ({
  apiVersion,
  command: process.execPath,
  args: ["-p", script],
  env: { PROFILE: "games" },
  interactiveMode: "Never",
});
const returning = (status: string): ExecPlugin => plugin(`JSON.stringify({ status: ${status} })`);

test("a token is reused until it expires, and concurrent requests share one renewal", { tags: "main" }, async () => {
  const clock = new FakeClock(0);
  const { token } = await execCredentials(
    returning('{ token: crypto.randomUUID(), expirationTimestamp: "1970-01-01T00:01:00Z" }'),
    clock,
  );
  const first = await token?.();
  await clock.advance(59_000);
  expect(await token?.()).toBe(first);
  await clock.advance(1000);
  const [second, third] = await Promise.all([token?.(), token?.()]);
  expect(second).not.toBe(first);
  expect(third).toBe(second);
});

test("the plugin gets its variables and the cluster, and may return a client certificate", async () => {
  const cluster = { server: "https://api.example" };
  const echo = returning(
    "{ clientCertificateData: process.env.KUBERNETES_EXEC_INFO, clientKeyData: process.env.PROFILE }",
  );
  const { token, certificates } = await execCredentials({ ...echo, cluster }, new FakeClock());
  const certificate = JSON.stringify({ apiVersion, kind: "ExecCredential", spec: { interactive: false, cluster } });
  expect(await certificates?.()).toEqual({ client: { certificate, key: "games" } });
  expect(await token?.()).toBeUndefined();
});

test.each([
  ["process.exit(3)", "exit code 3"],
  ['"secret"', "not an ExecCredential"],
  ['"{}"', "status must have a token"],
  ['"x".repeat(2e6)', "output exceeds"],
])("a plugin that runs %s fails with %j", async (script, message) => {
  await expect(execCredentials(plugin(script), new FakeClock())).rejects.toThrow(message);
});

/** Connects to a server that responds with `statusOf(N)` to the plugin's Nth token. `seen` has that number for each request. */
async function connect(statusOf: (token: number) => number, source = returning("{ token: crypto.randomUUID() }")) {
  const tokens = new Set<string | undefined>();
  const seen: number[] = [];
  const server = createServer(({ headers: { authorization } }, response) => {
    const token = [...tokens.add(authorization)].indexOf(authorization) + 1;
    seen.push(token);
    response.writeHead(statusOf(token)).end("{}");
  });
  await listen(server, { host: "127.0.0.1", port: 0 });
  onTestFinished(() => void server.close());
  const transport = httpsTransport({
    server: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    namespace: "default",
    ...(await execCredentials(source, new FakeClock())),
  });
  onTestFinished(() => transport.close());
  return { transport, seen, post: () => transport.exchange({ method: "POST", path: "/", body: {} }) };
}

test("each time a token is rejected before it expires, requests share one renewal and succeed", async () => {
  let valid = 2;
  const { transport, post } = await connect((token) => (token === valid ? 200 : 401));
  for (; valid <= 3; valid++)
    await expect(Promise.all([post(), post(), transport.text({ method: "GET", path: "/" })])).resolves.toHaveLength(3);
});

test.each([
  [401, [1, 2]],
  [403, [1]],
])("a request that always gets %i fails after the tokens %j", async (code, tokens) => {
  const { post, seen } = await connect(() => code);
  await expect(post()).rejects.toMatchObject({ status: { code } });
  expect(seen).toEqual(tokens);
});

test("each 401 is reported while the plugin fails, and a request succeeds once it works again", async () => {
  const env = { TOKEN: "first" };
  const source = { ...returning("{ token: process.env.TOKEN }"), env };
  const { post } = await connect((token) => (token === 1 ? 401 : 200), source);
  env.TOKEN = "";
  for (let count = 0; count < 2; count++) await expect(post()).rejects.toMatchObject({ status: { code: 401 } });
  env.TOKEN = "second";
  await expect(post()).resolves.toBeDefined();
});
