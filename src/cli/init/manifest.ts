/** The commented manifest that `init` writes. */

import { Document, isMap, isScalar, isSeq, visit } from "yaml";
import type { Launch } from "#api/agones/gameserver/launch.ts";
import { ARCH_LABEL } from "#api/core/node-affinity.ts";
import { STOP_SIGNALS, type StopSignal } from "#api/core/supervision.ts";
import { ENFORCE_MEMORY_ANNOTATION } from "#api/core/usage.ts";
import { escapeDollars } from "#api/core/variables.ts";
import type { KubeObject } from "#api/meta/object.ts";
import { LOCAL_COPY_ANNOTATION, LOCAL_FOLDER_ANNOTATION } from "#api/stadion/image-map.ts";
import { wrapperFlags } from "#wrapper/options.ts";
import {
  CONTAINER_PORT,
  countersFor,
  type GameOptions,
  launchFor,
  MAX_MATCHES,
  memorySettings,
} from "../game-options.ts";

export interface FleetPlan extends GameOptions {
  readonly name: string;
  readonly namespace?: string;
  readonly image: string;
  readonly wrapperFile?: string | undefined;
  /** Absent if the image's own entry point starts the game. `folder` is relative to the manifest. */
  readonly game?: { readonly command: readonly string[]; readonly folder: string; readonly architecture: string };
}

/** The wrapper's copy in the game's folder. */
export const WRAPPER_FILE = "stadion-wrap.mjs";

/** True if `spec.launch` cannot express the flags. A numbered port beside `$(PORT)` is not the players' port. */
export function needsWrapper(command: readonly string[], options: GameOptions): boolean {
  const { readyOnLog, readyOnPort, drainSignal, stopCommand = [], stopSignal = "SIGTERM" } = options;
  const isOtherPort = typeof readyOnPort === "number" && command.some((word) => word.includes("$(PORT)"));
  const hasReference = stopCommand.some((line) => line.includes("$("));
  return (
    Boolean(readyOnLog ?? drainSignal ?? options.playersCommand) ||
    hasReference ||
    isOtherPort ||
    !Object.hasOwn(STOP_SIGNALS, stopSignal)
  );
}

/** Every game gets `launch`, because on Kubernetes the runner sets PORT, and stops a game below a start script. */
function launchOf(plan: FleetPlan, isWrapped: boolean): Launch {
  const launch: Launch = { when: "Created", ...launchFor(plan, isWrapped) };
  if (isWrapped || !plan.readyOnPort) return launch;
  return {
    ...launch,
    readyOnPort: "default",
    stopSignal: plan.stopSignal as StopSignal | undefined,
    stopCommand: plan.stopCommand,
    normalExitCodes: plan.normalExitCodes?.filter((code) => code !== 0),
  };
}

export function fleetOf(plan: FleetPlan): KubeObject {
  const { name, namespace, image, game, env, replicas, minReadySeconds, strategy, protocol, readyOnPort } = plan;
  const typed = game?.command ?? [];
  const isWrapped = needsWrapper(typed, plan);
  const launch = game && launchOf(plan, isWrapped);
  const wrapper = isWrapped ? ["node", `./${plan.wrapperFile ?? WRAPPER_FILE}`, ...wrapperFlags(plan), "--"] : [];
  const isFixed = typeof readyOnPort === "number" && !typed.some((word) => word.includes("$(PORT)"));
  const requests = game ? { cpu: "100m", memory: "128Mi" } : { cpu: "20m", memory: "64Mi" };
  const command = game && [...wrapper, ...typed].map(escapeDollars);
  const nodeSelector = game && { [ARCH_LABEL]: game.architecture };
  const memory = memorySettings(plan);
  const resources = { ...memory?.resources, requests: { ...requests, ...memory?.resources.requests } };
  const container = { name: "game", image, command, env, stdin: plan.console, resources };
  const server = {
    ports: [{ name: "default", protocol, containerPort: isFixed ? readyOnPort : CONTAINER_PORT }],
    counters: countersFor(plan),
    reuse: plan.reuse && { maxMatches: MAX_MATCHES },
    launch,
    health: launch?.readyOnPort ? undefined : { initialDelaySeconds: 30, periodSeconds: 5, failureThreshold: 3 },
    template: { metadata: memory?.metadata, spec: { nodeSelector, containers: [container] } },
  };
  const fleet = {
    apiVersion: "agones.dev/v1",
    kind: "Fleet",
    metadata: {
      name,
      namespace,
      annotations: game && { [LOCAL_FOLDER_ANNOTATION]: game.folder, [LOCAL_COPY_ANNOTATION]: plan.copy && "true" },
    },
    spec: { replicas, minReadySeconds, strategy: strategy && { type: strategy }, template: { spec: server } },
  };
  // This drops the undefined members.
  return JSON.parse(JSON.stringify(fleet));
}

const autoscalerOf = ({ name, namespace }: FleetPlan): object => ({
  apiVersion: "autoscaling.agones.dev/v1",
  kind: "FleetAutoscaler",
  metadata: { name, namespace },
  spec: {
    fleetName: name,
    policy: { type: "Buffer", buffer: { bufferSize: 2, maxReplicas: 10 } },
    sync: { type: "FixedInterval", fixedInterval: { seconds: 5 } },
  },
});

/** A manifest's comments, by field name. Each goes above the first field of that name. */
type Comments = Readonly<Record<string, string>>;

const FLEET_COMMENTS: Comments = {
  apiVersion:
    "A Fleet keeps game servers warm, so that a match gets one at once.\nThis file works on the local cluster and on Kubernetes.",
  [LOCAL_FOLDER_ANNOTATION]: "The local cluster uses this folder in place of the image. It is relative to this file.",
  [LOCAL_COPY_ANNOTATION]:
    "It keeps a snapshot of the folder for each image tag, and starts each server in its own copy.\nAs on Kubernetes, the next server does not get what the game saves in its folder.",
  template: "A change to the template replaces idle servers gradually. Running matches finish on the old version.",
  protocol: "UDP, TCP or TCPUDP.",
  containerPort:
    "On Kubernetes, the game listens on this port, and players connect to a host port from 7000 to 8000.\nThe local cluster forwards no ports, so there the game must listen on the port in the variable PORT.",
  counters: "The wrapper sets this count to each answer of --players-command, up to the capacity.",
  reuse: "Each match gets a new process in the same Pod.",
  launch: "Stadion starts and stops the game, and sets PORT.",
  parameters:
    "The settings that a match can choose. A value is one word, unless you give it a pattern.\nA search joins a match only if it sends the same values. Add private: false to a setting that is no secret, such as a map.",
  readyOnPort: "The game needs no SDK. It is ready once it listens on this port.",
  stopTarget: "Who gets the stop signal: the Command below, or the Game that holds the port.",
  health: "A server is replaced if Health() is not called for this many periods.",
  initialDelaySeconds: "Raise this if the game takes longer to load.",
  nodeSelector: "Must match the --platform that the image is built for. The local cluster accepts any architecture.",
  stdin: 'Keeps the game\'s input open for "stadion console" and "stadion send".',
  [ENFORCE_MEMORY_ANNOTATION]:
    "The local cluster stops a game above its memory limit, and lets it save. Kubernetes always kills such a game at once.",
  resources: "Requests decide how many servers fit on a node. Set them to what a full match uses.",
};

const MAPPING_COMMENT =
  "The local cluster runs a command in place of an image, and has one for the example game. To add yours:\n  npx stadion images add IMAGE -- ./MyServer --port '$(PORT)'";

const AUTOSCALER_COMMENTS: Comments = {
  apiVersion:
    'A FleetAutoscaler adds servers as matches start, and removes idle ones. It never ends a match.\nFor a fixed size, remove it, and add "replicas: 3" to the Fleet\'s spec.',
  fleetName: "Must be the Fleet's name.",
  bufferSize: "Ready servers to keep. Cover the matches that start during one interval plus one server start.",
  maxReplicas: "The limit for all servers, including those with a match.",
  seconds: "How often the size is adjusted.",
};

/** A fleet with `replicas` gets no autoscaler. */
export function manifestText(plan: FleetPlan): string {
  const image = plan.game ? "Give each build a new tag." : MAPPING_COMMENT;
  const fleet = commented(fleetOf(plan), { ...FLEET_COMMENTS, image });
  return plan.replicas === undefined ? `${fleet}---\n${commented(autoscalerOf(plan), AUTOSCALER_COMMENTS)}` : fleet;
}

function commented(object: object, comments: Comments): string {
  // kubectl reads YAML 1.1, in which `no` is a Boolean.
  const document = new Document(object, { compat: "yaml-1.1" });
  const left = new Map(Object.entries(comments));
  visit(document, {
    Pair(_, { key, value }) {
      if (!isScalar<string>(key)) return;
      key.commentBefore = left.get(key.value)?.replace(/^/gm, " ");
      left.delete(key.value);
      if (isSeq(value)) value.flow = !value.items.some(isMap);
    },
    Scalar(position, node) {
      const { value } = node;
      if (typeof value === "string" && (typeof position === "number" || !/^[a-z][\w./:-]*$|^\d+(m|Mi)$/i.test(value)))
        node.type = "QUOTE_DOUBLE";
    },
  });
  return document.toString({ lineWidth: 0, flowCollectionPadding: false, doubleQuotedAsJSON: true });
}
