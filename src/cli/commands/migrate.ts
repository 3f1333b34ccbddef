import type { Command } from "commander";
import type { JsonValue } from "#api/meta/json.ts";
import { StadionError } from "#operations/errors.ts";
import { systemClock } from "#runtime/clock.ts";
import { collected, labelName, readableBy } from "../arguments.ts";
import { loadKubernetesCluster } from "../kubernetes-cluster.ts";
import { readValuesFiles } from "../migrate/helm-values.ts";
import { buildReport, reportText } from "../migrate/report.ts";
import { readSnapshot } from "../migrate/snapshot.ts";
import { formatted, type OutputFormat } from "../output.ts";
import type { Session } from "../session.ts";

interface CheckOptions {
  readonly namespace?: string;
  readonly values?: readonly string[];
  readonly output: OutputFormat;
}

const HELP = `
Without --kubeconfig or --context, it reads the current context of KUBECONFIG or ~/.kube/config.
Exits with 8 if something blocks the switch, and otherwise with 9 if a check is incomplete.

Examples:
  npx stadion migrate check
  npx stadion --context production migrate check -f values.yaml -o json`;

/** `migrate check`: reports what a switch from Agones would change. */
export function addMigrate(program: Command, session: Session): void {
  program
    .command("migrate")
    .description("prepare a switch from Agones")
    .command("check")
    .description("list what would differ if Stadion replaced a running Agones; changes nothing")
    .option(
      "-n, --namespace <name>",
      "the namespace of Agones' controller; found automatically by default",
      readableBy(labelName),
    )
    .option("-f, --values <file>", "check these Helm values instead of the release's; may be repeated", collected)
    .addOption(session.outputOption(["table", "json", "yaml"]))
    .addHelpText("after", HELP)
    .action((options: CheckOptions) => {
      if (program.getOptionValueSource("dataDir") === "cli")
        throw new StadionError("Usage", "migrate check works only with a Kubernetes cluster: remove --data-dir");
      return check(session, options);
    });
}

async function check(session: Session, { namespace, values: files, output }: CheckOptions): Promise<void> {
  const values = files && (await readValuesFiles(files));
  session.kubernetes ??= await loadKubernetesCluster({}, session.interrupted);
  await using connection = session.connect();
  const report = buildReport(await readSnapshot(connection.client, { namespace, values }), systemClock.now());
  session.terminal.out(
    output === "table"
      ? reportText(report, session.kubernetes.server)
      : await formatted(report as unknown as JsonValue, output),
  );
  if (report.result !== "ready")
    throw StadionError.alreadyReported(report.result === "blocked" ? "MigrationBlocked" : "CheckIncomplete");
}
