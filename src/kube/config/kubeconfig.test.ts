import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { stringify } from "yaml";
import { MAX_CONFIG_BYTES, MAX_YAML_TOKENS } from "#api/meta/input-limits.ts";
import { intermediateCa } from "#net/testing/intermediate-ca.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { AccessError } from "./cluster-access.ts";
import { inClusterAccess, isInCluster } from "./in-cluster.ts";
import { kubeconfigAccess } from "./kubeconfig.ts";
import { renewedFile } from "./renewed-file.ts";

const clock = new FakeClock();
const base64 = (text: string): string => Buffer.from(text).toString("base64");

function folder(): string {
  const path = mkdtempSync(join(tmpdir(), "kubeconfig-"));
  onTestFinished(() => rmSync(path, { recursive: true, force: true }));
  return path;
}

function written(config: unknown, path = folder()): string {
  const file = join(path, "config");
  writeFileSync(file, typeof config === "string" ? config : stringify(config));
  return file;
}

const config = (cluster: object = {}, user: object = {}, context: object = {}): object => ({
  apiVersion: "v1",
  kind: "Config",
  "current-context": "here",
  contexts: [
    { name: "there", context: { cluster: "far", user: "nobody" } },
    { name: "here", context: { cluster: "near", user: "ann", ...context } },
  ],
  clusters: [
    { name: "far", cluster: { server: "https://far.example:6443" } },
    { name: "near", cluster: { server: "https://near.example:6443", ...cluster } },
  ],
  users: [
    { name: "nobody", user: {} },
    { name: "ann", user },
  ],
});

describe("a kubeconfig", () => {
  test("yields the cluster, user and namespace of the current context", async () => {
    const { certificate, key } = (await intermediateCa()).client;
    const file = written(
      config(
        { "certificate-authority-data": base64("CA"), "tls-server-name": "kubernetes" },
        { "client-certificate-data": base64(certificate), "client-key-data": base64(key), token: "secret" },
        { namespace: "games" },
      ),
    );
    const { token, ...access } = await kubeconfigAccess(file, { clock });
    expect(access).toEqual({
      context: "here",
      server: "https://near.example:6443",
      authority: "CA",
      serverName: "kubernetes",
      client: { certificate, key },
      namespace: "games",
    });
    expect(await token?.()).toBe("secret");
  });

  test("yields the requested context, and resolves file paths relative to itself", async () => {
    const path = folder();
    mkdirSync(join(path, "pki"));
    writeFileSync(join(path, "pki", "ca.pem"), "CA");
    writeFileSync(join(path, "token"), "from a file\n");
    const file = written(config({ "certificate-authority": "pki/ca.pem" }, { tokenFile: "token" }), path);
    const access = await kubeconfigAccess(file, { clock });
    expect(access.authority).toBe("CA");
    expect(await access.token?.()).toBe("from a file");
    expect(await kubeconfigAccess(file, { context: "there", clock })).toEqual({
      context: "there",
      server: "https://far.example:6443",
      namespace: "default",
    });
  });

  test("may be JSON and may omit the user", async () => {
    const file = written(JSON.stringify(config({ "insecure-skip-tls-verify": true }, {}, { user: "" })));
    expect(await kubeconfigAccess(file, { clock })).toMatchObject({ insecure: true });
  });

  test.each([
    ["is not valid YAML", "a: [", /cannot be read/],
    ["does not contain an object", "- 1", /does not contain an object/],
    ["names a context it does not have", { ...config(), "current-context": "nowhere" }, /context "nowhere" not found/],
    ["has no current context", { ...config(), "current-context": "" }, /current-context is missing/],
    ["names a cluster it does not have", config({}, {}, { cluster: "x" }), /cluster "x" not found/],
    ["has no server", config({ server: "" }), /server is missing/],
    ["has a server that is not an HTTP URL", config({ server: "near:6443" }), /not an http or https URL/],
    [
      "uses an exec credential plugin",
      config({}, { exec: { command: "aws" } }),
      /exec credential plugins are not supported/,
    ],
    ["sets proxy-url", config({ "proxy-url": "http://x" }), /proxy-url of a cluster is not supported/],
    ["impersonates another user", config({}, { as: "bob" }), /as of a user is not supported/],
    ["has a certificate without its key", config({}, { "client-certificate-data": "QQ==" }), /must be set together/],
    [
      "has a certificate that is not PEM",
      config({}, { "client-certificate-data": "QQ==", "client-key-data": "QQ==" }),
      /must be a PEM certificate and its key \(no start line\)/,
    ],
    ["has a token with a line break", config({}, { token: "secret\n" }), /token must not contain a line break/],
    ["refers to a missing file", config({ "certificate-authority": "/no/ca" }), /\/no\/ca cannot be read/],
    ["has a token that is a number", config({}, { token: 5 }), /token must be a string/],
  ])("that %s is rejected with an AccessError that names the file", async (_what, content, message) => {
    const file = written(content);
    const error = await kubeconfigAccess(file, { clock }).catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(AccessError);
    expect((error as Error).message).toMatch(message);
    expect((error as Error).message).toContain(file);
  });
});

describe("a kubeconfig that kubectl accepts", () => {
  const text = `# château\n${stringify(config())}`;
  test.each([
    ["in UTF-16", Buffer.from(`\ufeff${text}`, "utf16le")],
    ["in Windows-1252", Buffer.from(text, "latin1")],
    ["with an empty proxy-url", stringify(config({ "proxy-url": "" }))],
    ["with empty impersonation", stringify(config({}, { as: null, "as-groups": [], "as-user-extra": {} }))],
  ])("loads %s, also after an empty file", async (_what, content) => {
    const file = join(folder(), "config");
    writeFileSync(file, content);
    for (const files of [file, written("") + delimiter + file])
      expect(await kubeconfigAccess(files, { clock })).toMatchObject({ server: "https://near.example:6443" });
  });
});

describe("as in kubectl", () => {
  const plugin = { exec: { apiVersion: "client.authentication.k8s.io/v1", command: "login" } };
  const exec = async () => ({ token: async () => "from the plugin" });
  const tokenOf = async (file: unknown) => (await kubeconfigAccess(written(file), { clock, exec })).token?.();

  test.each([{ token: "secret" }, { tokenFile: "config" }, plugin])("only an https server gets %j", async (user) => {
    expect(await tokenOf(config({}, user))).toBeTruthy();
    expect(await tokenOf(config({ server: "http://near.example" }, user))).toBeUndefined();
  });

  test("a plugin does not run beside a client certificate", async () => {
    const { certificate, key } = (await intermediateCa()).client;
    const pair = { "client-certificate-data": base64(certificate), "client-key-data": base64(key) };
    expect(await tokenOf(config({}, { ...plugin, ...pair }))).toBeUndefined();
  });

  test("a merge key is merged, and the last of a repeated key counts", async () => {
    const text = stringify(config({}, { placeholder: 1 })).replace("placeholder: 1", "<<: {token: merged}");
    expect(await tokenOf(text)).toBe("merged");
    expect(await tokenOf(`current-context: there\n${text}`)).toBe("merged");
  });
});

test("refuses a kubeconfig with too many YAML tokens", { tags: "slow" }, async () => {
  const file = written(`clusters:\n${"- a\n".repeat(MAX_YAML_TOKENS)}`);
  await expect(kubeconfigAccess(file, { clock })).rejects.toThrow(`more than ${MAX_YAML_TOKENS} tokens`);
});

test("refuses a kubeconfig that is too large", async () => {
  const file = written(" ".repeat(MAX_CONFIG_BYTES + 1));
  await expect(kubeconfigAccess(file, { clock })).rejects.toThrow(`${file} is larger than ${MAX_CONFIG_BYTES} bytes`);
});

describe("several kubeconfigs", () => {
  const access = (...files: readonly string[]) => kubeconfigAccess(files.join(delimiter), { clock });
  const absent = () => join(folder(), "absent");

  test("are merged: the first definition of each name and the first current-context win", async () => {
    const path = folder();
    writeFileSync(join(path, "ca.pem"), "CA beside the second");
    const first = written({
      "current-context": "",
      clusters: [{ name: "other", cluster: { server: "https://other.example" } }],
      users: [{ name: "ann", user: { token: "of the first" } }],
    });
    const second = written(
      config({ "certificate-authority": "ca.pem" }, { token: "of the second", tokenFile: "absent" }),
      path,
    );
    const third = written({
      "current-context": "there",
      contexts: [{ name: "here", context: { cluster: "other", namespace: "games" } }],
    });
    const { token, ...rest } = await access(first, absent(), "", second, third, first);
    expect(rest).toEqual({
      context: "here",
      server: "https://near.example:6443",
      authority: "CA beside the second",
      namespace: "default",
    });
    expect(await token?.()).toBe("of the first");
    expect(await access(third, first, second)).toMatchObject({ server: "https://far.example:6443" });
  });

  test("fail if none exists or any is unreadable", async () => {
    const good = written(config());
    expect(await access(absent(), good)).toMatchObject({ server: "https://near.example:6443" });
    await expect(access(absent(), absent())).rejects.toThrow(/absent cannot be read: ENOENT/);
    await expect(access(good, written("a: ["))).rejects.toThrow(/cannot be read/);
    await expect(access(good, folder())).rejects.toThrow(/cannot be read: EISDIR/);
  });

  test("are all named in an error message, unless a single file caused the error", async () => {
    const [a, b] = [written({}), written({ "current-context": "x" })];
    await expect(access(a, b)).rejects.toThrow(`kubeconfig ${a}${delimiter}${b}: context "x" not found`);
    const broken = written({ "current-context": "x", contexts: [{ name: "x", context: {} }] });
    await expect(access(a, broken)).rejects.toThrow(`kubeconfig ${broken}: cluster is missing`);
  });
});

describe("in-cluster access", () => {
  const env = { KUBERNETES_SERVICE_HOST: "10.0.0.1", KUBERNETES_SERVICE_PORT: "443" };

  test("uses the service account and rereads its token every minute", async () => {
    const path = folder();
    for (const [name, text] of Object.entries({ "ca.crt": "CA", namespace: "agones-system\n", token: "one" }))
      writeFileSync(join(path, name), text);
    expect(isInCluster({ env, clock, folder: path })).toBe(true);
    const time = new FakeClock();
    const { token, certificates, ...access } = await inClusterAccess({ env, clock: time, folder: path });
    expect(access).toEqual({ server: "https://10.0.0.1:443", authority: "CA", namespace: "agones-system" });
    expect(await certificates?.()).toEqual({ authority: "CA" });
    expect(await token?.()).toBe("one");
    writeFileSync(join(path, "token"), "two");
    expect(await token?.()).toBe("one");
    await time.advance(60_000);
    expect(await token?.()).toBe("two");
  });

  test("puts an IPv6 address in brackets", async () => {
    const path = folder();
    writeFileSync(join(path, "ca.crt"), "CA");
    const access = await inClusterAccess({ env: { ...env, KUBERNETES_SERVICE_HOST: "fd00::1" }, clock, folder: path });
    expect(access.server).toBe("https://[fd00::1]:443");
  });

  test("is unavailable outside a cluster", async () => {
    expect(isInCluster({ env: {}, clock })).toBe(false);
    expect(isInCluster({ env, clock, folder: folder() })).toBe(false);
    await expect(inClusterAccess({ env: {}, clock })).rejects.toThrow(AccessError);
    await expect(inClusterAccess({ env, clock, folder: folder() })).rejects.toThrow(/ca.crt cannot be read/);
  });
});

test("keeps the last token when its file disappears, and fails if the file never existed", async () => {
  const path = join(folder(), "token");
  const time = new FakeClock();
  const read = renewedFile(path, time);
  await expect(read()).rejects.toThrow(/ENOENT/);
  writeFileSync(path, "one");
  expect(await read()).toBe("one");
  rmSync(path);
  await time.advance(60_000);
  expect(await read()).toBe("one");
});
