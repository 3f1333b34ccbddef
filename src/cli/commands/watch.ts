import type { Command } from "commander";
import type { JsonObject } from "#api/meta/json.ts";
import { isExpired, type Status, StatusError } from "#api/meta/status.ts";
import { pathOf } from "#kube/resource.ts";
import { TransportError } from "#kube/transport/transport.ts";
import { StadionError } from "#operations/errors.ts";
import { Outage } from "#operations/outage.ts";
import { Resources } from "#operations/resources.ts";
import { systemClock } from "#runtime/clock.ts";
import { references } from "../arguments.ts";
import { addShowOptions, printerFor, type ShowOptions, writeResult } from "../printers.ts";
import type { Session } from "../session.ts";
import { acceptOf, checkNameOptions, nothing, tableQuery } from "./get.ts";

/** Without an explicit timeout the server ends a watch within an hour, and every object would be printed again. */
const MAX_SECONDS = 24 * 60 * 60;

/** `watch`: prints objects, then each change to them. */
export function addWatch(program: Command, session: Session): void {
  const command = program
    .command("watch")
    .description("list objects and watch for changes until Ctrl-C")
    .argument("<kind>", "a resource type, such as fleets, gs or pods; or KIND/NAME")
    .argument("[name]", "object name; all objects by default");
  addShowOptions(command, session)
    .addHelpText("after", "\nExamples:\n  npx stadion watch gameservers\n  npx stadion watch fleet arena -o wide")
    .action((kind: string, name: string | undefined, options: ShowOptions) =>
      watch(session, name === undefined ? [kind] : [kind, name], options),
    );
}

async function watch(session: Session, words: readonly string[], options: ShowOptions): Promise<void> {
  const [{ kind, name } = { kind: words[0] ?? "", name: undefined }] = references(words);
  if (name !== undefined) checkNameOptions(options);
  if (kind.includes(",")) throw new StadionError("Usage", "only one kind can be watched at a time");
  await using connection = session.connect();
  const { transport } = connection;
  const resource = await new Resources(transport).named(kind);
  const path = pathOf(resource, options.allNamespaces ? undefined : options.namespace);
  const query = {
    ...tableQuery(resource, options.output),
    ...(options.selector !== undefined && { labelSelector: options.selector }),
    ...(name !== undefined && { fieldSelector: `metadata.name=${name}` }),
  };
  const accept = acceptOf(options.output);
  const print = printerFor(options, resource);
  /** Prints the current objects and returns the list's resource version. */
  const show = async (): Promise<string> => {
    const response = await transport.exchange({ method: "GET", path, query, accept });
    const text = await print(response);
    if (text !== undefined) writeResult(session.terminal, options.output, text);
    else session.terminal.err(nothing(resource, options));
    return String(((response as JsonObject).metadata as JsonObject | undefined)?.resourceVersion ?? "");
  };
  /** Prints every change since a version, until the watch ends. */
  const follow = async (resourceVersion: string): Promise<void> => {
    const changes = await transport.watch({
      method: "GET",
      path,
      query: { ...query, watch: "true", resourceVersion, timeoutSeconds: String(MAX_SECONDS) },
      accept,
      signal: session.signal,
    });
    for await (const batch of changes)
      for (const { type, object } of batch) {
        const failure = type === "ERROR" && new StatusError(object as unknown as Status);
        // A slow reader can fall behind the changes that the server keeps.
        if (isExpired(failure)) return;
        if (failure) throw failure;
        const text = await print(object);
        if (text !== undefined) writeResult(session.terminal, options.output, text);
        await session.terminal.drained?.();
      }
  };

  const outage = new Outage({ terminal: session.terminal, clock: systemClock, signal: session.signal });
  let shown: string | undefined = await show();
  while (!session.signal.aborted) {
    try {
      shown ??= await show();
      outage.over();
      await follow(shown);
      if (!session.signal.aborted) throw new TransportError("the watch ended");
    } catch (error) {
      await outage.waitToRetry(error);
      shown = undefined;
    }
  }
}
