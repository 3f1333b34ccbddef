import { type Command, InvalidArgumentError, Option } from "commander";
import { type Permission, parsePermissions } from "#api/allocation/permissions.ts";
import {
  ALLOCATORTOKENS,
  type AllocatorToken,
  hasExpired,
  isReadOnly,
  READ_ONLY,
  TOKEN_PREFIX,
} from "#api/allocation/token.ts";
import type { Pod } from "#api/core/pod.ts";
import { builtIn } from "#api/core/resources.ts";
import { attempt } from "#api/meta/attempt.ts";
import type { JsonValue } from "#api/meta/json.ts";
import type { KubeObject } from "#api/meta/object.ts";
import { isNotFound } from "#api/meta/status.ts";
import type { Reader } from "#kube/client.ts";
import { listAll } from "#kube/list-all.ts";
import { connect } from "#local/connection.ts";
import { readEndpoints } from "#local/service-endpoints.ts";
import { tokenHash } from "#net/http/bearer-token.ts";
import { StadionError } from "#operations/errors.ts";
import { stadionAt } from "#operations/hints.ts";
import { copyToken, createToken } from "#operations/tokens.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { durationMs, labelName, notEmpty, readableBy } from "../arguments.ts";
import { loadKubernetesCluster } from "../kubernetes-cluster.ts";
import { formatted, type OutputFormat, textTable } from "../output.ts";
import type { Session } from "../session.ts";

const DEPLOYMENTS = builtIn<KubeObject & { readonly spec: { readonly template: Pick<Pod, "spec"> } }>(
  "apps",
  "Deployment",
  "deployments",
  true,
);

interface CreateOptions {
  readonly namespace: readonly string[];
  readonly allow?: readonly Permission[];
  readonly readOnly?: boolean;
  readonly expires?: number;
}

interface CopyOptions {
  readonly toContext?: string;
  readonly toKubeconfig?: string;
  readonly toDataDir?: string;
}

/** `token create|list|copy|revoke`: the bearer tokens of the allocator service. */
export function addToken(program: Command, session: Session): void {
  const token = program.command("token").description("manage the bearer tokens of the allocator service");

  token
    .command("create")
    .description("create a token and print it; only its hash is stored")
    .argument("<name>", "names the caller in metrics and logs", readableBy(labelName))
    .addOption(
      new Option("-n, --namespace <name>", "a namespace in which it may allocate; repeat the flag for more")
        .argParser(namespaces)
        .makeOptionMandatory(),
    )
    .option(
      "--allow <permissions>",
      "also let it find matches, end them, or both: read, end or read,end",
      (text: string, before: readonly Permission[] = []) => [
        ...before,
        ...parsePermissions(readableBy(parsePermissions)(text)),
      ],
    )
    .addOption(
      new Option("--read-only", "let it only get and list matches, as for a server browser").conflicts("allow"),
    )
    .option(
      "--expires <duration>",
      "how long it is valid, such as 12h or 90d; by default until it is revoked",
      lifetimeMs,
    )
    .addHelpText(
      "after",
      `
Examples:
  npx stadion token create matchmaker --namespace default
  npx stadion token create backend --namespace default --allow read,end
  npx stadion --context production token create playtest -n staging -n qa --expires 30d`,
    )
    .action(async (name: string, { namespace, allow, readOnly, expires }: CreateOptions) => {
      await using connection = session.connect();
      const expiresAt = expires === undefined ? undefined : clock.now() + expires;
      session.terminal.out(
        await createToken(connection.client, name, namespace, expiresAt, readOnly ? [READ_ONLY] : allow).catch(
          explainMissingKind,
        ),
      );
      const step = await missingOptIn(session, connection.client);
      if (step) session.terminal.err(`Warning: the allocator ignores tokens until ${step}.`);
    });

  token
    .command("list")
    .description("list the tokens' names, namespaces, permissions and expiry")
    .addOption(session.outputOption(["table", "json", "yaml"]))
    .addHelpText("after", "\nExamples:\n  npx stadion token list\n  npx stadion token list -o json")
    .action(async ({ output }: { output: OutputFormat }) => {
      await using connection = session.connect();
      const items = (await tokensOf(connection.client)).map(summarize);
      if (output !== "table") session.terminal.out(await formatted({ items } as JsonValue, output));
      else if (items.length === 0) session.terminal.err("No tokens found.");
      else {
        const rows = items.map(({ name, namespaces, permissions, createdAt, expiresAt = "never", expired }) => [
          name,
          namespaces.join(","),
          isReadOnly({ permissions }) ? READ_ONLY : ["allocate", ...permissions].join(","),
          createdAt,
          expired ? `${expiresAt} (expired)` : expiresAt,
        ]);
        session.terminal.out(textTable(["NAME", "NAMESPACES", "PERMISSIONS", "CREATED", "EXPIRES"], rows));
      }
    });

  token
    .command("copy")
    .description("make another cluster accept a token too; only its hash is sent")
    .argument("<name>", "the token's name", readableBy(labelName))
    .option("--to-context <name>", "the other cluster's context", notEmpty)
    .option("--to-kubeconfig <file>", "its kubeconfig file; by default that of this command", notEmpty)
    .addOption(
      new Option("--to-data-dir <folder>", "its data folder, if it is a local cluster")
        .argParser(notEmpty)
        .conflicts(["toContext", "toKubeconfig"]),
    )
    .addHelpText(
      "after",
      `
Revoke a token in each cluster that has it. Examples:
  npx stadion --context eu token copy matchmaker --to-context us
  npx stadion token copy matchmaker --to-data-dir ../us/.stadion`,
    )
    .action((name: string, options: CopyOptions) => copy(session, name, options, program.opts().kubeconfig));

  token
    .command("revoke")
    .description("revoke a token")
    .argument("<token>", "its name, or the token itself")
    .addHelpText("after", "\nExample:\n  npx stadion token revoke matchmaker")
    .action(async (given: string) => {
      await using connection = session.connect();
      const isSecret = given.includes(TOKEN_PREFIX);
      const found = (await tokensOf(connection.client)).filter(({ metadata, spec }) =>
        isSecret ? spec.sha256 === tokenHash(given) : metadata.name === given,
      );
      if (found.length === 0)
        throw new StadionError(
          "Refused",
          `${isSecret ? "the token is unknown or revoked" : `no token is named ${JSON.stringify(given)}`}: run "${session.commandPrefix} token list" to see the tokens`,
        );
      for (const { metadata } of found) {
        await connection.client.delete(ALLOCATORTOKENS, "", metadata.name ?? "");
        session.terminal.out(`token ${metadata.name} revoked`);
      }
    });
}

async function copy(session: Session, name: string, options: CopyOptions, ownKubeconfig?: string): Promise<void> {
  const { toContext: context, toKubeconfig, toDataDir: dataDir = "" } = options;
  if (!context && !toKubeconfig && !dataDir)
    throw new StadionError("Usage", "specify the other cluster with --to-context, --to-kubeconfig or --to-data-dir");
  await using source = session.connect();
  const token = (await tokensOf(source.client)).find(({ metadata }) => metadata.name === name);
  if (!token)
    throw new StadionError(
      "Refused",
      `no token is named "${name}": run "${session.commandPrefix} token list" to see the tokens`,
    );
  const kubernetes = dataDir
    ? undefined
    : await loadKubernetesCluster({ context, kubeconfig: toKubeconfig ?? ownKubeconfig }, session.interrupted);
  const target = kubernetes?.connect() ?? connect(dataDir, clock);
  try {
    session.terminal.out(`token ${name} ${await copyToken(token, target.client).catch(explainMissingKind)}`);
    const step = await missingOptIn({ kubernetes, dataDir, commandPrefix: stadionAt(dataDir) }, target.client);
    if (step) session.terminal.err(`Warning: the other allocator ignores tokens until ${step}.`);
  } finally {
    await target.close();
  }
}

/** Undefined if tokens are turned on, or if that cannot be found out. */
async function missingOptIn(
  { kubernetes, dataDir, commandPrefix }: Pick<Session, "kubernetes" | "dataDir" | "commandPrefix">,
  client: Reader,
): Promise<string | undefined> {
  if (!kubernetes)
    return (await readEndpoints(dataDir))?.allocatorTokens
      ? undefined
      : `the cluster is started with "${commandPrefix} start --allocator-tokens"`;
  const fieldSelector = "metadata.name=agones-allocator";
  const { items } = await client.list(DEPLOYMENTS, { fieldSelector }).catch(() => ({ items: [] }));
  const variables = items.flatMap(({ spec }) => spec.template.spec.containers.flatMap(({ env = [] }) => env));
  return items.length === 0 || variables.some(({ name }) => name === "ALLOCATOR_TOKENS")
    ? undefined
    : "the Helm value stadion.allocator.tokens.enabled is true";
}

function namespaces(text: string, before: readonly string[] = []): readonly string[] {
  return [...before, ...text.split(",").map(readableBy(labelName))];
}

function lifetimeMs(text: string): number {
  const ms = attempt(() => durationMs(text));
  if (ms) return ms;
  throw new InvalidArgumentError("It must be a positive duration, such as 12h or 90d.");
}

async function tokensOf(client: Reader): Promise<readonly AllocatorToken[]> {
  const { items } = await listAll(client, ALLOCATORTOKENS).catch(explainMissingKind);
  return items.filter(({ metadata }) => !metadata.deletionTimestamp);
}

function summarize(token: AllocatorToken) {
  const { name = "", creationTimestamp } = token.metadata;
  const { namespaces, permissions = [], expiresAt } = token.spec;
  return {
    name,
    namespaces,
    permissions,
    createdAt: creationTimestamp ?? "",
    ...(expiresAt && { expiresAt }),
    expired: hasExpired(token, clock.now()),
  };
}

function explainMissingKind(cause: unknown): never {
  if (!isNotFound(cause)) throw cause;
  throw new StadionError("Refused", "the cluster has no AllocatorToken kind: install or upgrade Stadion there", {
    cause,
  });
}
