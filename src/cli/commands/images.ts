import { isDeepStrictEqual } from "node:util";
import type { Command } from "commander";
import { escapeDollars } from "#api/core/variables.ts";
import { resolveCommand } from "#local/resolve-command.ts";
import { StadionError } from "#operations/errors.ts";
import { withDifferingEntries } from "#operations/fleet-mappings.ts";
import { shellWord, stadionAt } from "#operations/hints.ts";
import { changeImages, loadImages } from "#operations/images.ts";
import { imageName, readableBy } from "../arguments.ts";
import { formatted, type OutputFormat, textTable } from "../output.ts";
import { imagesInUse } from "../run/images.ts";
import type { Session } from "../session.ts";

/** `images add|list|remove`: maps image names to commands on this machine. */
export function addImages(program: Command, session: Session): void {
  const images = program.command("images").description("map image names to commands on this machine");

  images
    .command("add")
    .description("map an image name to a command")
    .argument("<name>", "the image name used in manifests, with or without a tag", readableBy(imageName))
    .argument("<command...>", "program and arguments; $(PORT) is the server's port")
    .addHelpText(
      "after",
      `
Put -- before the command, and quote $(PORT) so that the shell does not expand it:
  npx stadion images add registry.example.com/my-game -- ./MyServer --port '$(PORT)'`,
    )
    .action(async (name: string, command: string[]) => {
      await using connection = session.connect();
      const resolved = resolveCommand(command, session.path);
      const mapping = { command: resolved.map(escapeDollars), cwd: process.cwd() };
      const previous = (await loadImages(connection.client))[name];
      await changeImages(connection.client, (map) => ({ ...map, [name]: mapping }));
      session.terminal.out(`${name} now runs ${resolved.map(shellWord).join(" ")}`);
      if (previous && !isDeepStrictEqual(previous.command, mapping.command))
        session.terminal.err(
          `Warning: this starts no rollout, so servers of ${name} that are running keep the old command. To release a build, map a new tag and apply a manifest with that tag.`,
        );
    });

  images
    .command("list")
    .description("list image mappings")
    .addOption(session.outputOption(["table", "json", "yaml"]))
    .addHelpText("after", "\nExamples:\n  npx stadion images list\n  npx stadion images list -o yaml")
    .action(async ({ output }: { output: OutputFormat }) => {
      await using connection = session.connect();
      const map = withDifferingEntries(await imagesInUse(connection.client));
      if (output === "json" || output === "yaml")
        session.terminal.out(await formatted(map as unknown as Parameters<typeof formatted>[0], output));
      else if (Object.keys(map).length === 0)
        session.terminal.err("No images are mapped. The simple-game-server image is built in.");
      else
        session.terminal.out(
          textTable(
            ["IMAGE", "COMMAND"],
            Object.entries(map).map(([name, { command }]) => [name, command.map(shellWord).join(" ")]),
          ),
        );
    });

  images
    .command("remove")
    .description("remove an image mapping")
    .argument("<name>", "the image name, exactly as it was added")
    .addHelpText("after", "\nExample:\n  npx stadion images remove registry.example.com/my-game")
    .action(async (name: string) => {
      await using connection = session.connect();
      if (!Object.hasOwn(await loadImages(connection.client), name))
        throw new StadionError(
          "Refused",
          `image ${name} is not mapped: run "${stadionAt(session.dataDir)} images list" to see the mappings`,
        );
      await changeImages(connection.client, (map) =>
        Object.fromEntries(Object.entries(map).filter(([each]) => each !== name)),
      );
      session.terminal.out(`${name} is no longer mapped`);
    });
}
