/** `stadion wrap` as a single file, for use as a container's entry point. */
import { Command } from "commander";
import { EXIT_CODES } from "#operations/errors.ts";
import { explainCrashes } from "#runtime/explain-error.ts";
import { defineWrapCommand, type WrapperOptions } from "#wrapper/options.ts";
import { runWrapped } from "#wrapper/wrapper.ts";
import { version } from "./wiring/version.ts";

explainCrashes();
await defineWrapCommand(new Command("wrap"))
  .version(version)
  .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : EXIT_CODES.Usage))
  .action(async (command: string[], options: WrapperOptions) => {
    process.exitCode = await runWrapped(command, options);
  })
  .parseAsync();
