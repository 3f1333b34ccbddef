import type { Command } from "commander";
import { ProgramEnded } from "#operations/errors.ts";
import { defineWrapCommand, type WrapperOptions } from "#wrapper/options.ts";
import { runWrapped } from "#wrapper/wrapper.ts";
import type { Session } from "../session.ts";

/** `wrap`: makes the SDK calls for a game that has no SDK. */
export function addWrap(program: Command, session: Session): void {
  defineWrapCommand(program.command("wrap"))
    .addHelpText(
      "after",
      `
Examples:
  npx stadion wrap --ready-on-log 'Server started' -- ./MyServer
  npx stadion wrap --ready-on-port 7777 --protocol TCP -- ./MyServer

It needs an SDK server, such as "stadion sdk-server --local". To create a fleet, give the same flags to "stadion run".`,
    )
    .action(async (command: string[], options: WrapperOptions) => {
      // The wrapper handles signals itself.
      const restoreSignals = session.divertSignals(() => {});
      const exitCode = await runWrapped(command, options).finally(restoreSignals);
      if (exitCode !== 0) throw new ProgramEnded(exitCode);
    });
}
