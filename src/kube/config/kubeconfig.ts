import { createReadStream } from "node:fs";
import { readFile } from "node:fs/promises";
import { basename, delimiter, dirname, resolve } from "node:path";
import { InputLimitError, MAX_CONFIG_BYTES, MAX_FILE_VALUES } from "#api/meta/input-limits.ts";
import { isJsonObject, type JsonObject, type JsonValue } from "#api/meta/json.ts";
import type { Clock } from "#runtime/clock.ts";
import { messageOf } from "#runtime/describe-error.ts";
import { AccessError, type ClusterAccess } from "./cluster-access.ts";
import type { ExecPlugin, PluginAccess } from "./exec-credentials.ts";
import { renewedFile } from "./renewed-file.ts";

export interface KubeconfigOptions {
  readonly context?: string;
  readonly clock: Clock;
  /** Runs credential plugins. Without it, as in the sidecar, a user with `exec` is rejected. */
  readonly exec?: (plugin: ExecPlugin, clock: Clock) => Promise<PluginAccess>;
}

/** Fields that are rejected, because ignoring them would change the route or the identity of requests. */
const unsupported: Readonly<Record<"cluster" | "user", readonly string[]>> = {
  cluster: ["proxy-url"],
  user: ["auth-provider", "username", "password", "as", "as-uid", "as-groups", "as-user-extra"],
};

/**
 * Loads the current or named context (Kubernetes, "Organizing Cluster Access Using kubeconfig Files").
 *
 * As in `KUBECONFIG`, multiple files are separated by `:` (`;` on Windows). The first file to define an entry or the
 * current context wins, and entries are not merged. Empty files are skipped, and so are missing ones if one exists. Certificates,
 * keys and tokens can be inline or in separate files. Rejects with an `AccessError` that names the file and field.
 */
export async function kubeconfigAccess(
  files: string,
  { context: wanted, clock, exec }: KubeconfigOptions,
): Promise<ClusterAccess> {
  const config = await loadAll([...new Set(files.split(delimiter).filter((file) => file !== ""))]);
  const contextName = wanted ?? config.currentContext;
  const context = config.entry("contexts", "context", contextName);
  const cluster = config.entry("clusters", "cluster", context.text("cluster"));
  const user = config.user(context.optional("user"));
  cluster.refuse("cluster");
  user?.refuse("user");

  const server = cluster.text("server");
  if (!URL.canParse(server) || !/^https?:$/.test(new URL(server).protocol))
    throw cluster.accessError(`the server ${JSON.stringify(server)} is not an http or https URL`);
  const [authority, certificate, key] = await Promise.all([
    cluster.content("certificate-authority"),
    user?.content("client-certificate"),
    user?.content("client-key"),
  ]);
  if (user && (certificate === undefined) !== (key === undefined))
    throw user.accessError("client-certificate and client-key must be set together");
  const serverName = cluster.optional("tls-server-name");
  const access = {
    server,
    context: contextName,
    namespace: context.optional("namespace") ?? "default",
    ...(authority !== undefined && { authority }),
    ...(serverName !== undefined && { serverName }),
    ...(cluster.isSet("insecure-skip-tls-verify") && { insecure: true }),
  };
  // As in kubectl, no credential is sent in clear text.
  if (!user || new URL(server).protocol === "http:") return access;
  const client = certificate !== undefined && key !== undefined ? { certificate, key } : undefined;
  if (client) await checkKeyPair(user, client.certificate, client.key);
  const token = tokenOf(user, clock);
  // As in kubectl, a plugin runs only if the user has no other credential.
  const plugin = client || token ? undefined : user.section("exec");
  if (!plugin) return { ...access, ...(client && { client }), ...(token && { token }) };
  if (!exec) throw plugin.accessError("exec credential plugins are not supported by this program");
  return { ...access, ...(await exec(execPlugin(plugin, cluster, authority), clock)) };
}

function tokenOf(user: Part, clock: Clock): ClusterAccess["token"] {
  const [token, file] = [user.optional("token"), user.optional("tokenFile")];
  if (/[^\t -~\x80-\xff]/.test(token ?? ""))
    throw user.accessError("token must not contain a line break or another character that HTTP headers forbid");
  if (file !== undefined) return renewedFile(user.path(file), clock);
  return token === undefined ? undefined : async () => token;
}

/** An unusable pair would otherwise be reported as a failure to connect. */
async function checkKeyPair(user: Part, cert: string, key: string): Promise<void> {
  const { createSecureContext } = await import("node:tls");
  try {
    createSecureContext({ cert, key });
  } catch (cause) {
    const reason = (cause as { reason?: string }).reason ?? messageOf(cause);
    throw user.accessError(`client-certificate and client-key must be a PEM certificate and its key (${reason})`, {
      cause,
    });
  }
}

function execPlugin(exec: Part, cluster: Part, authority: string | undefined): ExecPlugin {
  const command = exec.text("command");
  const env = exec.list("env").filter(isJsonObject);
  const config = cluster
    .list("extensions")
    .filter(isJsonObject)
    .find(({ name }) => name === "client.authentication.k8s.io/exec");
  return {
    apiVersion: exec.text("apiVersion"),
    command: basename(command) === command ? command : exec.path(command),
    args: exec.list("args").map(String),
    env: Object.fromEntries(env.map(({ name, value }) => [name, String(value ?? "")])),
    interactiveMode: exec.optional("interactiveMode"),
    installHint: exec.optional("installHint"),
    ...(exec.isSet("provideClusterInfo") && {
      cluster: {
        server: cluster.text("server"),
        "tls-server-name": cluster.optional("tls-server-name"),
        "insecure-skip-tls-verify": cluster.isSet("insecure-skip-tls-verify"),
        "certificate-authority-data": authority && Buffer.from(authority).toString("base64"),
        config: config?.extension,
      },
    }),
  };
}

async function loadAll(files: readonly string[]): Promise<Kubeconfig> {
  const loaded = await Promise.allSettled(files.map(load));
  const found = loaded.flatMap((each) => (each.status === "fulfilled" ? [each.value] : []));
  const readErrors = loaded.flatMap((each) => (each.status === "rejected" ? [each.reason] : []));
  const serious =
    readErrors.find(({ cause }) => cause?.code !== "ENOENT") ?? (found.length === 0 ? readErrors[0] : undefined);
  if (serious) throw serious;
  return new Kubeconfig(found);
}

async function load(file: string): Promise<Part> {
  let value: unknown;
  try {
    const { decodeText, readBytes } = await import("#runtime/text-file.ts");
    // Nothing in it is stored, so an accent in another encoding must not lock its user out.
    const text = decodeText(await readBytes(createReadStream(file), MAX_CONFIG_BYTES), { fatal: false });
    value = (await parsed(text)) ?? {};
  } catch (cause) {
    const why = cause instanceof InputLimitError ? cause.message : `cannot be read: ${messageOf(cause)}`;
    throw new AccessError(`the kubeconfig ${file} ${why}`, { cause });
  }
  if (isJsonObject(value)) return new Part(file, value);
  throw new AccessError(`the kubeconfig ${file} does not contain an object`);
}

/** Parses JSON, or YAML as kubectl does. The YAML parser is loaded on demand, because programs in Pods do not need it. */
async function parsed(text: string): Promise<unknown> {
  if (/^\s*\{/.test(text)) {
    try {
      return JSON.parse(text);
    } catch {
      // It may be flow-style YAML, and the YAML parser gives better errors.
    }
  }
  const { yamlDocuments } = await import("#runtime/yaml/documents.ts");
  const [first] = yamlDocuments(text, {
    version: "1.1",
    maxValues: MAX_FILE_VALUES,
    allowRepeatedKeys: true,
    isSecret: true,
  });
  return first;
}

const isEmpty = (value: JsonValue): boolean =>
  value === "" || (typeof value === "object" && Object.keys(value ?? {}).length === 0);

/** A merged view of several files. */
class Kubeconfig {
  readonly #files: readonly Part[];

  constructor(files: readonly Part[]) {
    this.#files = files;
  }

  get currentContext(): string {
    const found = this.#files.map((file) => file.optional("current-context")).find((name) => name !== undefined);
    if (found === undefined) throw this.#accessError("current-context is missing");
    return found;
  }

  /** The named entry of `list`, from the first file that defines it. */
  entry(list: string, member: string, name: string): Part {
    for (const file of this.#files) {
      const found = file.named(list, member, name);
      if (found) return found;
    }
    throw this.#accessError(`${member} ${JSON.stringify(name)} not found`);
  }

  /** A context's user is optional. */
  user(name: string | undefined): Part | undefined {
    return name === undefined ? undefined : this.entry("users", "user", name);
  }

  #accessError(why: string): AccessError {
    return new AccessError(`kubeconfig ${this.#files.map(({ file }) => file).join(delimiter)}: ${why}`);
  }
}

/** Reads the fields of a file or one of its entries. Errors name the file. */
class Part {
  readonly file: string;
  readonly #members: JsonObject;

  constructor(file: string, members: JsonObject) {
    this.file = file;
    this.#members = members;
  }

  accessError(why: string, options?: ErrorOptions): AccessError {
    return new AccessError(`kubeconfig ${this.file}: ${why}`, options);
  }

  named(list: string, member: string, name: string): Part | undefined {
    const entries = this.#members[list];
    const found = (Array.isArray(entries) ? entries : []).find(
      (each: JsonValue) => isJsonObject(each) && each.name === name,
    );
    const value = isJsonObject(found) ? found[member] : undefined;
    return isJsonObject(value) ? new Part(this.file, value) : undefined;
  }

  refuse(kind: "cluster" | "user"): void {
    const found = unsupported[kind].find((name) => !isEmpty(this.#members[name] ?? ""));
    if (found !== undefined) throw this.accessError(`${found} of a ${kind} is not supported`);
  }

  section(member: string): Part | undefined {
    const value = this.#members[member];
    if (value === undefined || value === null) return undefined;
    if (isJsonObject(value)) return new Part(this.file, value);
    throw this.accessError(`${member} must be an object`);
  }

  list(member: string): readonly JsonValue[] {
    const value = this.#members[member] ?? [];
    if (Array.isArray(value)) return value;
    throw this.accessError(`${member} must be a list`);
  }

  isSet(member: string): boolean {
    return this.#members[member] === true;
  }

  text(member: string): string {
    const value = this.optional(member);
    if (value === undefined) throw this.accessError(`${member} is missing`);
    return value;
  }

  optional(member: string): string | undefined {
    const value = this.#members[member];
    if (value === undefined || value === null || value === "") return undefined;
    if (typeof value === "string") return value;
    throw this.accessError(`${member} must be a string`);
  }

  /** Relative to the file's own folder. */
  path(name: string): string {
    return resolve(dirname(this.file), name);
  }

  /** Reads PEM from the base64 field `NAME-data`, or else from the file that `NAME` points to. */
  async content(name: string): Promise<string | undefined> {
    const data = this.optional(`${name}-data`);
    if (data !== undefined) return Buffer.from(data, "base64").toString("utf8");
    const named = this.optional(name);
    if (named === undefined) return undefined;
    try {
      return await readFile(this.path(named), "utf8");
    } catch (cause) {
      throw this.accessError(`${name} ${this.path(named)} cannot be read`, { cause });
    }
  }
}
