/** `logs --selector`. */
import { GAMESERVERS } from "#api/agones/resources.ts";
import { PODS } from "#api/core/resources.ts";
import { unlessNotFound } from "#api/meta/status.ts";
import { type EndedServer, findEnded, isAboutMatch } from "#diagnosis/ends/ended-servers.ts";
import { type Source, sourceOf, whatIsKept } from "#diagnosis/source.ts";
import { oneByOne } from "../one-by-one.ts";
import { describeOmitted, MAX_SHOWN } from "../why/ended-table.ts";
import { copyLog, type LogContext } from "./copy-log.ts";
import { printLines } from "./print-lines.ts";

/** Prints the logs of the ended servers that match, oldest first, and then those of the running ones. */
export async function printSelectedLogs(context: LogContext, selector: string): Promise<void> {
  const { connection, session, options } = context;
  const { terminal } = session;
  const { namespace } = options;
  const source = sourceOf(session, connection);
  const { items } = await connection.client.list(GAMESERVERS, { namespace, labelSelector: selector });
  const uids = items.map(({ metadata }) => metadata.uid);
  const ended = isAboutMatch(selector) ? await findEnded(source, namespace, selector, uids) : undefined;
  if (items.length === 0 && !ended?.length) {
    terminal.err(`No gameservers found in namespace ${namespace}.`);
    if (ended) terminal.err(whatIsKept(source));
  }
  for (const line of describeOmitted(ended ?? [])) terminal.err(line);
  const jobs = [
    ...(ended ?? [])
      .slice(0, MAX_SHOWN)
      .reverse()
      .map((server) => ({ name: server.name, print: () => printEnded(context, source, server) })),
    ...items.map(({ metadata: { name = "" } }) => ({ name, print: () => copyLog(context, name, `[${name}] `) })),
  ];
  // Followed logs are interleaved. Otherwise they are printed one after another.
  if (options.follow) await Promise.all(jobs.map(({ print }) => print()));
  else await oneByOne(terminal, jobs, { name: ({ name }) => name, act: ({ print }) => print() });
}

async function printEnded(context: LogContext, source: Source, server: EndedServer): Promise<void> {
  const { terminal } = context.session;
  const { namespace, name, log, ending } = server;
  const prefix = `[${name}] `;
  // A log is read by name, and a later server may have taken the name.
  const newest = (await source.keptLogs()).find((each) => each.namespace === namespace && each.name === name);
  if (log && log === newest && !(await unlessNotFound(source.client.get(PODS, namespace, name))))
    return copyLog(context, name, prefix);
  const missing = `The log of ${name} ${log ? "cannot be read, because another server has used its name" : "was not kept"}.`;
  if (!ending?.output) return terminal.err(missing);
  terminal.err(`${missing} Its record has these last lines.`);
  const lines = ending.output.replace(/\n$/, "").split("\n");
  const shown = lines.slice(Math.max(0, lines.length - (context.options.tail ?? lines.length)));
  await printLines(
    shown.map((line) => Buffer.from(`${line}\n`)),
    terminal,
    prefix,
  );
}
