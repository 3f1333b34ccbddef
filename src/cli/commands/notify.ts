import { hostname } from "node:os";
import { type Command, Option } from "commander";
import { StadionError } from "#operations/errors.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { collected, labelName, notEmpty, readableBy } from "../arguments.ts";
import { proxyFor } from "../kubernetes-proxy.ts";
import { Announcer } from "../notify/announcer.ts";
import { FollowedCluster } from "../notify/follow-cluster.ts";
import { FORMATS, type FormatName } from "../notify/formats.ts";
import { formatFor } from "../notify/services.ts";
import { Webhook } from "../notify/webhook.ts";
import { readWebhookUrl } from "../notify/webhook-url.ts";
import { oneLine } from "../output.ts";
import type { Session } from "../session.ts";

const LOOK_MS = 2000;

interface NotifyFlags {
  readonly urlFile: string;
  readonly format?: FormatName;
  readonly namespace?: readonly string[];
  readonly clusterName?: string;
  readonly test?: boolean;
}

/** `notify`: posts failures and problems to a webhook until it is stopped. */
export function addNotify(program: Command, session: Session): void {
  program
    .command("notify")
    .description("watch the cluster, and post failures and problems to a webhook")
    .requiredOption("--url-file <file>", "a file that holds the webhook's URL")
    .addOption(
      new Option("--format <format>", "the kind of webhook; by default that of the URL's host, or else json").choices(
        Object.keys(FORMATS),
      ),
    )
    .option(
      "-n, --namespace <name>",
      "watch only this namespace; repeatable; all by default",
      (name, before?: readonly string[]) => collected(readableBy(labelName)(name), before),
    )
    .option("--cluster-name <name>", "what messages call the cluster; by default its context or host", notEmpty)
    .option("--test", "send one message, and exit")
    .addHelpText(
      "after",
      "\nExamples:\n  npx stadion notify --url-file webhook.txt --test\n  npx stadion notify --url-file webhook.txt --context production",
    )
    .action((flags: NotifyFlags) => notify(session, flags));
}

async function notify(session: Session, flags: NotifyFlags): Promise<void> {
  const { urlFile, format, namespace, clusterName, test } = flags;
  const { kubernetes, terminal, interrupted } = session;
  const [url, cluster] = [await readWebhookUrl(urlFile), clusterName ?? kubernetes?.name ?? hostname()];
  const warn = (message: string): unknown => test || session.warn(message);
  const proxy = proxyFor(url.href, process.env);
  const webhook = new Webhook({ url, format: format ?? formatFor(url), proxy, cluster, clock, warn });
  if (test) {
    webhook.add([{ kind: "Test", state: "Happened", text: "This is a test. Failures and problems will appear here." }]);
    const failure = await webhook.flush(interrupted);
    if (failure) throw new StadionError("Refused", failure);
    return terminal.out("The webhook accepted the message.");
  }
  const announcer = new Announcer(clock.now());
  await using followed = new FollowedCluster(session, clock, namespace);
  terminal.err("Watching for failures and problems. Ctrl-C stops it.");
  while (!interrupted.aborted) {
    const notices = announcer.observe(followed.look(), clock.monotonic());
    for (const { text } of notices) terminal.out(oneLine(text));
    webhook.add(notices);
    await webhook.flush(interrupted);
    await clock.sleep(LOOK_MS, interrupted).catch(() => {});
  }
}
