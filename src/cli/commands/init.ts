import { writeFile } from "node:fs/promises";
import type { Command } from "commander";
import { StadionError } from "#operations/errors.ts";
import { shellWord } from "#operations/hints.ts";
import { messageOf } from "#runtime/describe-error.ts";
import { imageName, labelName, notEmpty, readableBy } from "../arguments.ts";
import type { Session } from "../session.ts";

/** A public image, for which the local cluster has a built-in equivalent. */
const EXAMPLE_IMAGE = "us-docker.pkg.dev/agones-images/examples/simple-game-server:0.41";

interface InitOptions {
  readonly filename: string;
  readonly image?: string;
}

/** `init`: writes a first manifest. Needs no cluster. */
export function addInit(program: Command, session: Session): void {
  program
    .command("init")
    .description("write a commented manifest with a Fleet and its autoscaler")
    .argument("[name]", "the fleet's name; my-game by default", readableBy(labelName))
    .option(
      "-f, --filename <file>",
      "the file to create, which must not exist; - for standard output",
      readableBy(notEmpty),
      "fleet.yaml",
    )
    .option("--image <name>", "the game's image; an example game by default", readableBy(imageName))
    .addHelpText(
      "after",
      "\nExamples:\n  npx stadion init\n  npx stadion init arena --image registry.example.com/arena:1.0 -f arena.yaml",
    )
    .action((name: string | undefined, options: InitOptions) => init(session, name ?? "my-game", options));
}

async function init(session: Session, name: string, { filename, image }: InitOptions): Promise<void> {
  const { terminal, commandPrefix, kubernetes } = session;
  const text = manifest(name, image ?? EXAMPLE_IMAGE);
  if (filename === "-") return terminal.out(text);
  await writeFile(filename, `${text}\n`, { flag: "wx" }).catch((cause: NodeJS.ErrnoException) => {
    const message =
      cause.code === "EEXIST"
        ? `${filename} already exists: choose another file with --filename`
        : `cannot write ${filename}: ${messageOf(cause)}`;
    throw new StadionError("Usage", message, { cause });
  });
  const next = [
    ...(image && !kubernetes ? [`images add ${shellWord(image)} -- ./MyServer --port '$(PORT)'`] : []),
    `apply -f ${shellWord(filename)}`,
    `allocate ${name} --wait 30s`,
  ];
  terminal.out(`Created ${filename}. Next, with a cluster running:`);
  for (const command of next) terminal.out(`  ${commandPrefix} ${command}`);
}

/** Quotes text that YAML could read as a number, a date, a Boolean or null. */
const scalar = (text: string): string =>
  /^[^a-z]|^(y|n|yes|no|on|off|true|false|null|e-?\d+)$/.test(text) ? JSON.stringify(text) : text;

const manifest = (
  name: string,
  image: string,
): string => `# A Fleet keeps game servers warm, so that a match gets one at once.
# This file works on the local cluster and on Kubernetes.
apiVersion: agones.dev/v1
kind: Fleet
metadata:
  name: ${scalar(name)}
spec:
  # The autoscaler below sets the size. Without one, add "replicas: 3" here.
  # A change to the template replaces idle servers gradually. Running matches finish on the old version.
  template:
    spec:
      ports:
        - name: default
          # UDP, TCP or TCPUDP.
          protocol: UDP
          # On Kubernetes, the game listens on this port, and players connect to a host port from 7000 to 8000.
          # The local cluster forwards no ports, so there the game must listen on the port in the variable PORT.
          containerPort: 7654
      # The game must call Health() through its SDK. A server is replaced after this many periods without a call.
      health:
        # Raise this if the game takes longer to load.
        initialDelaySeconds: 30
        periodSeconds: 5
        failureThreshold: 3
      # A Pod template, which also takes env, args, volumes and so on.
      template:
        spec:
          containers:
            - name: game
              # The local cluster runs a command in place of an image, and has one for the example game. To add yours:
              #   npx stadion images add IMAGE -- ./MyServer --port '$(PORT)'
              image: ${scalar(image)}
              # Requests decide how many servers fit on a node. Set them to what a full match uses.
              resources:
                requests:
                  cpu: 20m
                  memory: 64Mi
---
# A FleetAutoscaler adds servers as matches start, and removes idle ones. It never ends a match.
apiVersion: autoscaling.agones.dev/v1
kind: FleetAutoscaler
metadata:
  name: ${scalar(name)}
spec:
  # Must be the Fleet's name.
  fleetName: ${scalar(name)}
  policy:
    type: Buffer
    buffer:
      # Ready servers to keep. Cover the matches that start during one interval plus one server start.
      bufferSize: 2
      # The limit for all servers, including those with a match.
      maxReplicas: 10
  sync:
    type: FixedInterval
    fixedInterval:
      # How often the size is adjusted.
      seconds: 5`;
