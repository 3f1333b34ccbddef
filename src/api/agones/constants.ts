/** Keys and names of the `agones.dev` contract: labels, annotations, finalizers, container names. */
export const GROUP = "agones.dev";
export const VERSION = "v1";

export const ROLE_LABEL = "agones.dev/role";
export const ROLE_GAMESERVER = "gameserver";
export const GAMESERVER_LABEL = "agones.dev/gameserver";
export const GAMESERVERSET_LABEL = "agones.dev/gameserverset";
export const FLEET_LABEL = "agones.dev/fleet";
/** Names the fleet on a Pod. With `FLEET_LABEL`, a Service or NetworkPolicy for Pods whose template sets it would select more Pods. */
export const POD_FLEET_LABEL = "stadion.dev/fleet";
export const SAFE_TO_EVICT_LABEL = "agones.dev/safe-to-evict";
/**
 * On the new version's GameServerSet while a canary is in progress or a rollout is aborted: the percentage of the
 * fleet's allocations that its servers receive, from 0 to 100.
 */
export const ALLOCATION_WEIGHT_LABEL = "stadion.dev/allocation-weight";
/** `true` on a GameServerSet whose Ready servers get no new match. */
export const CLOSED_LABEL = "stadion.dev/closed";
/** On the server of a named world: its name, or a hash of a name that is not a valid label value. */
export const WORLD_LABEL = "stadion.dev/exclusive-key";

export const SDK_VERSION_ANNOTATION = "agones.dev/sdk-version";
export const CONTAINER_ANNOTATION = "agones.dev/container";
export const DEV_ADDRESS_ANNOTATION = "agones.dev/dev-address";
export const READY_CONTAINER_ID_ANNOTATION = "agones.dev/ready-container-id";
export const ERRORED_AT_ANNOTATION = "agones.dev/errored-at";
export const LAST_ALLOCATED_ANNOTATION = "agones.dev/last-allocated";
export const PASSTHROUGH_ANNOTATION = "agones.dev/container-passthrough-port-assignment";
export const SAFE_TO_EVICT_ANNOTATION = "cluster-autoscaler.kubernetes.io/safe-to-evict";
export const DO_NOT_DISRUPT_ANNOTATION = "karpenter.sh/do-not-disrupt";

/** Prefix of labels and annotations that a game sets through its SDK. */
export const SDK_PREFIX = "agones.dev/sdk-";

export const FINALIZER = "agones.dev/controller";
export const LEGACY_FINALIZER = "agones.dev";

export const SIDECAR_NAME = "agones-gameserver-sidecar";
export const GRPC_HOST_ENV = "AGONES_SDK_GRPC_HOST";
export const GRPC_PORT_ENV = "AGONES_SDK_GRPC_PORT";
export const HTTP_PORT_ENV = "AGONES_SDK_HTTP_PORT";

/** The default maximum number of values in a list. */
export const LIST_MAX_ITEMS = 1000;

/** On a server in use: why it should finish soon. Games watch for it. */
export const DRAIN_REASON_ANNOTATION = "stadion.dev/drain-reason";
/** With a drain reason, if known: the RFC 3339 time by which the server will be stopped. */
export const DRAIN_DEADLINE_ANNOTATION = "stadion.dev/drain-deadline";
/** On an idle server of a set: shut it down once a replacement is Ready. The value is the reason. */
export const REPLACE_ANNOTATION = "stadion.dev/replace";
/** On a server that a set started as such a replacement: the name of the marked server. */
export const REPLACES_ANNOTATION = "stadion.dev/replaces";
/**
 * A new value asks the SDK server to write every call that it has acknowledged. It then copies the value to the reply.
 * The keys mention claims because released SDK servers reply only to these.
 */
export const SDK_CHECK_ANNOTATION = "stadion.dev/claim-check";
export const SDK_REPLY_ANNOTATION = "stadion.dev/claim-checked";
/** Added by the write that moves a server to Error: the cause. */
export const ERROR_MESSAGE_ANNOTATION = "stadion.dev/error-message";
/** Added by the write with which Stadion ends a server: the reason. */
export const END_REASON_ANNOTATION = "stadion.dev/end-reason";
