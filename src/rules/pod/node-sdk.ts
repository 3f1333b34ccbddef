/** Opting a game server out of its sidecar, in favour of the SDK server of its Kubernetes node. */

import type { FeatureGates } from "#api/agones/feature-gates.ts";
import type { GameServerSpec } from "#api/agones/gameserver/gameserver.ts";
import { child, type FieldError, forbidden, invalid, key, notSupported } from "#api/meta/field.ts";
import type { ObjectMeta } from "#api/meta/object.ts";

/** An annotation on a GameServer, with one of the modes. A Pod that was built without a sidecar has it as a label, with the value `node`. */
export const SDK_SERVER_KEY = "stadion.dev/sdk-server";
/** Like `node`, and a forwarder offers its ports on localhost. */
const FORWARDED = "node-localhost";
export const SDK_SERVER_MODES: readonly string[] = ["node", FORWARDED, "sidecar"];
export const FORWARDER_NAME = "stadion-forwarder";

/** The ports of the node SDK server's Service. */
export const NODE_SDK_PORTS = { grpcPort: 9357, httpPort: 9358 } as const;

/** A GameServer, or the template of a Fleet or GameServerSet. */
interface Template {
  readonly metadata?: ObjectMeta;
  readonly spec?: GameServerSpec;
}

export const usesForwarder = ({ metadata }: Template): boolean => metadata?.annotations?.[SDK_SERVER_KEY] === FORWARDED;

export const usesNodeSdk = (template: Template): boolean =>
  template.metadata?.annotations?.[SDK_SERVER_KEY] === "node" || usesForwarder(template);

const annotationPath = (path: string): string => key(child(path, "metadata.annotations"), SDK_SERVER_KEY);

/** Validates the annotation of the GameServer or template at `path`. */
export function nodeSdkErrors(
  { metadata, spec }: Template,
  path: string,
  installed: boolean,
  gates: FeatureGates,
): readonly FieldError[] {
  const field = annotationPath(path);
  const mode = metadata?.annotations?.[SDK_SERVER_KEY] ?? "sidecar";
  const errors = misplacedSdkAnnotation(spec?.template?.metadata, child(path, "spec.template"), path);
  if (!SDK_SERVER_MODES.includes(mode)) errors.push(notSupported(field, mode, SDK_SERVER_MODES));
  if (!usesNodeSdk({ metadata })) return errors;
  if (mode === FORWARDED && !gates.SidecarContainers)
    errors.push(invalid(field, mode, "needs the feature flag SidecarContainers"));
  if (!installed)
    errors.push(
      invalid(field, mode, "the node SDK server is not installed: set the Helm value stadion.nodeSdkServer.enabled"),
    );
  if (spec?.template?.spec?.hostNetwork) {
    const rule = "must be false with the node SDK server, which identifies a game by its Pod's own IP address";
    errors.push(invalid(child(path, "spec.template.spec.hostNetwork"), true, rule));
  }
  return errors;
}

/** Rejects the annotation on the object at `path`, where it would be ignored. */
export function misplacedSdkAnnotation(
  metadata: ObjectMeta | undefined,
  path: string,
  correctPath: string,
): FieldError[] {
  if (metadata?.annotations?.[SDK_SERVER_KEY] === undefined) return [];
  return [
    forbidden(annotationPath(path), `has no effect here: move it to ${child(correctPath, "metadata.annotations")}`),
  ];
}

/** Warns about sidecar settings that the node SDK server does not apply. */
export function nodeSdkWarnings(template: Template, path: string): readonly string[] {
  if (!usesNodeSdk(template)) return [];
  const defaults: Readonly<Record<string, unknown>> = { ...NODE_SDK_PORTS, logLevel: "Info" };
  return Object.entries(template.spec?.sdkServer ?? {})
    .filter(([name, value]) => value && value !== defaults[name])
    .map(([name]) => `${child(path, `spec.sdkServer.${name}`)}: has no effect with the node SDK server`);
}
