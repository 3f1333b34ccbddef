import type { Command } from "commander";
import { StadionError } from "#operations/errors.ts";

/** `sdk-server`: the help entry only. When it is the first argument, `tools/stadion.mjs` runs that program instead. */
export function addSdkServer(program: Command): void {
  program
    .command("sdk-server")
    .description("run an SDK server for a game without a cluster")
    .argument("[flags...]", "SDK server flags; see npx stadion sdk-server --help")
    .allowUnknownOption()
    .addHelpText(
      "after",
      "\nExamples:\n  npx stadion sdk-server --local\n  npx stadion sdk-server --local --file gameserver.yaml",
    )
    .action(() => {
      throw new StadionError(
        "Usage",
        "sdk-server must be the first argument, as in npx stadion sdk-server --local: cluster options do not apply to it",
      );
    });
}
