import { existsSync } from "node:fs";
import { resolve } from "node:path";
import type { Command } from "commander";
import { backUp, restore } from "#local/backup/backup.ts";
import { snapshotsFolder } from "#operations/snapshots/store.ts";
import { notEmpty } from "../arguments.ts";
import type { Session } from "../session.ts";

/** `backup`: archives the local cluster's objects and credentials. */
export function addBackup(program: Command, session: Session): void {
  program
    .command("backup")
    .description("save the cluster's objects and credentials, even while it runs")
    .argument("<file>", "archive to create", notEmpty)
    .addHelpText("after", "\nExamples:\n  npx stadion backup stadion.tar.gz")
    .action(async (file: string) => {
      await backUp(resolve(session.dataDir), file);
      session.terminal.out(`Saved ${file}. It contains Secrets and private keys.`);
      const snapshots = snapshotsFolder(session.dataDir);
      if (existsSync(snapshots)) session.terminal.err(`Note: it has no copied builds. Back up ${snapshots} too.`);
    });
}

/** `restore`: creates a data folder from an archive. */
export function addRestore(program: Command, session: Session): void {
  program
    .command("restore")
    .description("restore a backup into an empty data folder")
    .argument("<file>", "archive created by backup", notEmpty)
    .addHelpText("after", "\nExamples:\n  npx stadion restore stadion.tar.gz --data-dir restored")
    .action(async (file: string) => {
      const { hasCopiedBuilds, warnings } = await restore(file, resolve(session.dataDir));
      session.terminal.out(`Restored ${file}. Start the cluster with: ${session.commandPrefix} start`);
      warnings.forEach(session.warn);
      if (hasCopiedBuilds)
        session.terminal.err(
          `Note: a backup has no copied builds, so their servers cannot start yet. Put ${snapshotsFolder(session.dataDir)} back, or repeat each fleet's run or apply.`,
        );
    });
}
