import { spawn } from "node:child_process";
import { once } from "node:events";
import { basename, dirname, join, resolve } from "node:path";
import type { Command } from "commander";
import { startDashboard } from "#dashboard/server.ts";
import { readEndpoints, type ServiceEndpoints } from "#local/service-endpoints.ts";
import { StadionError } from "#operations/errors.ts";
import { shellWord } from "#operations/hints.ts";
import { systemClock } from "#runtime/clock.ts";
import { labelName, port, readableBy } from "../arguments.ts";
import { dashboardMatchLog } from "../match/match-log.ts";
import { forgetRunImages } from "../run/images.ts";
import type { Session } from "../session.ts";

interface DashboardFlags {
  readonly port: number;
  readonly open: boolean;
  readonly readOnly?: boolean;
  readonly namespace?: string;
}

const BROWSER_OPENERS: Partial<Record<NodeJS.Platform, readonly string[]>> = {
  darwin: ["open"],
  win32: ["rundll32", "url.dll,FileProtocolHandler"],
};

/** `dashboard`: serves the web dashboard until Ctrl-C. */
export function addDashboard(program: Command, session: Session): void {
  program
    .command("dashboard")
    .description("open a live web dashboard of fleets, servers and allocations")
    .option("--port <port>", "port on 127.0.0.1; 0 picks a free one", port, 0)
    .option("--no-open", "print the URL without opening a browser")
    .option("--read-only", "disable every action that changes the cluster")
    .option("-n, --namespace <name>", "namespace to show first; all by default", readableBy(labelName))
    .addHelpText(
      "after",
      "\nExamples:\n  npx stadion dashboard\n  npx stadion dashboard --context production --read-only",
    )
    .action((flags: DashboardFlags) => serve(session, flags));
}

async function serve(session: Session, flags: DashboardFlags): Promise<void> {
  const { kubernetes, terminal, interrupted } = session;
  await using connection = session.connect();
  const { client, transport, dataDir } = connection;
  await using dashboard = await startDashboard({
    client,
    transport,
    clock: systemClock,
    port: flags.port,
    readOnly: flags.readOnly === true,
    cluster: kubernetes?.name ?? localName(dataDir),
    namespace: flags.namespace ?? kubernetes?.namespace ?? "default",
    commandPrefix: session.commandPrefix,
    curl: async (json) => curlCommand(kubernetes ? undefined : await readEndpoints(dataDir), json),
    isLocal: !kubernetes,
    agent: kubernetes ? undefined : session.agent,
    dataDir,
    earlierMatches: kubernetes ? [] : await session.agent.matches().catch(() => []),
    matchLog: dashboardMatchLog(session, connection),
    onFleetDeleted: kubernetes ? undefined : (name) => forgetRunImages(client, name),
  }).catch((cause: NodeJS.ErrnoException) => {
    if (cause.syscall !== "listen") throw cause;
    throw new StadionError("Usage", `cannot listen on port ${flags.port} (${cause.code}): choose another with --port`, {
      cause,
    });
  });
  const fragment = flags.namespace ? `#/overview?namespace=${flags.namespace}` : "";
  terminal.out(
    `The dashboard is running${flags.readOnly ? " read-only" : ""}:\n  ${dashboard.url}${fragment}\n\nThe URL grants access with your permissions, so keep it private. Ctrl-C stops it.`,
  );
  if (flags.open) openBrowser(session, dashboard.launchUrl + fragment);
  if (!interrupted.aborted) await once(interrupted, "abort");
}

/** The default data folder has the same name in every project, so the project's folder tells the clusters apart. */
function localName(dataDir: string): string {
  const folder = resolve(dataDir);
  return `${basename(basename(folder) === ".stadion" ? dirname(folder) : folder)} (local)`;
}

/** Without `local`, the address and the certificates are left for the user to fill in. */
function curlCommand(local: ServiceEndpoints | undefined, json: string): string {
  const folder = local ? local.allocatorCertificates : ".";
  const files = Object.entries({ cacert: "ca.crt", cert: "client.crt", key: "client.key" });
  const lines = [
    `curl ${local ? shellWord(new URL("/gameserverallocation", local.allocatorUrl).href) : '"https://$ALLOCATOR/gameserverallocation"'}`,
    ...(folder ? files.map(([flag, file]) => `--${flag} ${shellWord(join(folder, file))}`) : []),
    "-H 'Content-Type: application/json'",
    `--data-raw ${shellWord(json)}`,
  ];
  return `${local ? "" : "# Set ALLOCATOR to the address of the Service agones-allocator\n"}${lines.join(" \\\n  ")}`;
}

function openBrowser({ terminal, path }: Session, url: string): void {
  const [command = "xdg-open", ...args] = BROWSER_OPENERS[process.platform] ?? [];
  const failed = (): void => terminal.err("Could not open a browser. Open the URL above yourself.");
  spawn(command, [...args, url], { stdio: "ignore", detached: true, env: { ...process.env, PATH: path } })
    .once("error", failed)
    .once("exit", (code) => code && failed())
    .unref();
}
