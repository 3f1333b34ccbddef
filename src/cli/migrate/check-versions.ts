/** The checks of Agones' and Kubernetes' versions, and of the Pod layout that depends on them. */
import { featureGates, parseFeatureGates } from "#api/agones/feature-gates.ts";
import { attempt } from "#api/meta/attempt.ts";
import { blocker, type Finding, nameOf, warning } from "./finding.ts";
import { listAt, textAt } from "./helm-values.ts";
import { containerOf, controllerVariable, type Snapshot, sidecarsMay } from "./snapshot.ts";

/** The first minor versions with each property. */
const AGONES = { sidecarsPatch: 41, sidecarContainers: 56 } as const;
/** The newest release whose calls, fields and settings Stadion has. */
const NEWEST_AGONES = 63;
const KUBERNETES = { sidecarContainers: 29, supported: 31 } as const;

const GATE_OFF = "add SidecarContainers=false to agones.featureGates";

/** The N of 1.N.x in a version, a chart's label or an image's tag. */
function minorOf(text: string | undefined): number | undefined {
  const minor = /(?:^|[-:])v?1\.(\d+)\.\d+[^/:]*$/.exec(text?.split("@")[0] ?? "")?.[1];
  return minor === undefined ? undefined : Number(minor);
}

/** What the controller's image and its chart state. A private build or a fork can have a number of its own. */
function agonesMinors({ deployments, release }: Snapshot): number[] {
  const chart =
    release?.chartName === "agones"
      ? release.chartVersion
      : textAt(deployments.get("controller"), "metadata.labels.chart");
  return [containerOf(deployments, "controller")?.image, chart].flatMap((text) => minorOf(text) ?? []);
}

/** The sidecar's role settles a doubt: old sidecars need `update`, and newer ones `patch`. */
function oldAgonesMinor(snapshot: Snapshot): number | undefined {
  const stated = agonesMinors(snapshot);
  const old = stated.filter((minor) => minor < AGONES.sidecarsPatch);
  const [updates, patches] = [sidecarsMay(snapshot, "update"), sidecarsMay(snapshot, "patch")];
  const isOld = updates === patches ? old.length === stated.length : updates;
  return isOld ? old[0] : undefined;
}

/** Undefined if the text does not set the gate. Invalid gates are a finding of the values. */
function statedGate(gates: string | undefined): boolean | undefined {
  const value = new URLSearchParams(gates).get("SidecarContainers");
  return value === null ? undefined : attempt(() => parseFeatureGates(`SidecarContainers=${value}`).SidecarContainers);
}

/** `SidecarContainers` today, if that is known, and after the switch. Without values, the running gates are taken to stay. */
function sidecarGate(snapshot: Snapshot): { readonly now: boolean | undefined; readonly planned: boolean } {
  const running = controllerVariable(snapshot.deployments, "FEATURE_GATES");
  const planned = snapshot.values ? textAt(snapshot.values, "agones.featureGates") : running;
  const minor = oldAgonesMinor(snapshot) ?? agonesMinors(snapshot).find((each) => each >= AGONES.sidecarsPatch);
  return {
    now: statedGate(running) ?? (minor === undefined ? undefined : minor >= AGONES.sidecarContainers),
    planned: statedGate(planned) ?? featureGates().SidecarContainers,
  };
}

/** An unknown version is no finding, and does not make the check incomplete. */
export function* checkVersions(snapshot: Snapshot): Generator<Finding> {
  const old = oldAgonesMinor(snapshot);
  if (old !== undefined)
    yield blocker(
      "AgonesVersion",
      `Agones 1.${old}`,
      "Its sidecars could no longer change their GameServer, although Ready(), Allocate() and Shutdown() would report success.",
      `Upgrade to Agones 1.${AGONES.sidecarsPatch} or later, and let its older game servers end.`,
    );
  const stated = agonesMinors(snapshot);
  if (stated.length > 0 && stated.every((minor) => minor > NEWEST_AGONES))
    yield warning(
      "AgonesVersion",
      `Agones 1.${stated[0]}`,
      `Stadion knows Agones up to 1.${NEWEST_AGONES}. A game that uses a later SDK call would fail once its server is replaced.`,
      "Try your games and matchmakers on a staging cluster first.",
    );
  yield* checkKubernetes(snapshot);
  yield* checkPodLayout(snapshot);
}

function* checkKubernetes(snapshot: Snapshot): Generator<Finding> {
  const known = (version: string | undefined): number => minorOf(version) ?? Number.POSITIVE_INFINITY;
  const server = known(snapshot.kubernetesVersion);
  // A Pod needs both the API server and its node.
  const minors = snapshot.kubeletVersions.map((version) => Math.min(server, known(version)));
  const oldest = Math.min(server, ...minors);
  if (oldest >= KUBERNETES.supported) return;
  const subject = `Kubernetes 1.${oldest}`;
  const upgrade = `Upgrade the control plane and the nodes to 1.${KUBERNETES.supported} or later`;
  const { now, planned } = sidecarGate(snapshot);
  // If Agones uses sidecar containers today, the cluster has turned them on early.
  if (oldest >= KUBERNETES.sidecarContainers || !planned || (now && oldest === KUBERNETES.sidecarContainers - 1)) {
    yield warning("KubernetesVersion", subject, "Stadion does not support this version.", `${upgrade}.`);
    return;
  }
  const isEverywhere = minors.every((minor) => minor < KUBERNETES.sidecarContainers);
  yield (isEverywhere ? blocker : warning)(
    "KubernetesVersion",
    subject,
    `It has no sidecar containers, so no new game would start${isEverywhere ? "" : " on the nodes that run it"}.`,
    `${upgrade}, or ${GATE_OFF}.`,
  );
}

function* checkPodLayout(snapshot: Snapshot): Generator<Finding> {
  const { now, planned } = sidecarGate(snapshot);
  if (now === planned || (now === undefined && !planned)) return;
  const cause = `The switch turns SidecarContainers ${planned ? "on" : "off"}${now === undefined ? `, if Agones is older than 1.${AGONES.sidecarContainers}` : ""}.`;
  for (const fleet of snapshot.fleets) {
    const change = layoutChange(fleet.spec?.template?.spec?.template?.spec, planned);
    if (change)
      yield warning(
        "PodLayout",
        nameOf("Fleet", fleet),
        `${cause} ${change.effect}`,
        planned ? `Either ${GATE_OFF}, or ${change.remedy}.` : "Leave the gate on, unless you want this change.",
      );
  }
}

function layoutChange(pod: unknown, turnsOn: boolean): { effect: string; remedy: string } | undefined {
  const policy = textAt(pod, "restartPolicy");
  if (policy === "Never") return undefined;
  if (policy)
    return {
      effect: turnsOn
        ? `With restartPolicy ${policy}, a crashed game in a new Pod would keep its server, and the next match could get the last one's labels and players.`
        : `Despite restartPolicy ${policy}, a game that exits in a new Pod would make its server Unhealthy.`,
      remedy: "remove restartPolicy from the template",
    };
  if (listAt(pod, "containers").length < 2) return undefined;
  return {
    effect: `In new Pods, the containers beside the game would ${turnsOn ? "no longer " : ""}restart when they exit.`,
    remedy: "move those that must restart to initContainers, with restartPolicy Always",
  };
}
