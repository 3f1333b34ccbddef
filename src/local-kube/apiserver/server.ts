/**
 * The embedded API server, as a function from requests to responses. `http-server.ts` handles the sockets.
 *
 * A request is routed to a stored resource, a review, a group with its own handler, or a document. Every error becomes
 * a Kubernetes Status response; no request can make the handler reject.
 */

import { randomUUID } from "node:crypto";
import type { AdmissionPlugin, ApiGroup } from "#api/meta/admission.ts";
import type { ApiHandler, ApiRequest, ApiResponse } from "#api/meta/exchange.ts";
import { MAX_MESSAGE_VALUES } from "#api/meta/input-limits.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { badRequest, StatusError, statusError } from "#api/meta/status.ts";
import { STORE_HEALTH_PATH, storeCause } from "#api/meta/store-failure.ts";
import { pageNotFound } from "#net/http/respond.ts";
import type { Clock } from "#runtime/clock.ts";
import type { Logger } from "#runtime/logger.ts";
import type { Runnable } from "#runtime/runnable.ts";
import { type Objects, ObjectTooLarge } from "../store/objects.ts";
import { StoreError } from "../store/store.ts";
import { makeDefinitions, makeSystemObjects } from "./builtins/system-objects.ts";
import { builtinResources } from "./builtins.ts";
import { CustomResources } from "./custom-resources/custom-resources.ts";
import { Snapshots } from "./read/snapshots.ts";
import { decodeBody } from "./request/body.ts";
import { parsePath, type ResourcePath } from "./request/path.ts";
import { ResourceRegistry } from "./resources/registry.ts";
import { reviewAt, serveReview } from "./reviews/reviews.ts";
import { serveCollection } from "./serve/collection.ts";
import { NonResourcePaths } from "./serve/non-resource.ts";
import { serveObject } from "./serve/object.ts";
import { pathNotFound, type ResourceRequest, type ServerContext, statusWithWarnings } from "./serve/server-context.ts";
import { serveSubresource } from "./serve/subresource.ts";
import type { PodLogs } from "./subresources/log.ts";
import type { OpenPodStream } from "./subresources/streams.ts";
import { AdmissionChain } from "./write/admission.ts";
import type { MaybePromise } from "./write/transact.ts";

export interface ApiServerOptions {
  readonly objects: Objects;
  readonly admission: readonly AdmissionPlugin[];
  readonly groups: readonly ApiGroup[];
  /** Bundled CustomResourceDefinitions, created or updated before serving. They are not validated. */
  readonly definitions?: readonly JsonObject[];
  readonly clock: Clock;
  readonly log: Logger;
  /** Stadion's version, reported by `/version`. */
  readonly version: string;
  /** If absent, `pods/log` returns 503. */
  readonly podLogs?: PodLogs;
  /** If absent, `pods/exec` and `pods/attach` return 503. */
  readonly openPodStream?: OpenPodStream;
  /** Rejects with `StoreError` if the store cannot write. */
  readonly probeStore?: () => Promise<void> | undefined;
  /** In [0, 1); for generated names and the length of watches. */
  readonly random?: () => number;
  readonly uid?: () => string;
}

/** `run` creates the system namespaces and starts serving custom resources. `ready` resolves when that is done. */
export interface ApiServer extends Runnable {
  readonly handler: ApiHandler;
  ready(): Promise<void>;
}

export function createApiServer(options: ApiServerOptions): ApiServer {
  const { clock, log, random = Math.random, uid = randomUUID } = options;
  const registry = new ResourceRegistry(builtinResources(options.objects));
  const customResources = new CustomResources(options.objects, registry, log);
  const context: ServerContext = {
    objects: customResources.objects,
    admission: new AdmissionChain(options.admission, uid),
    clock,
    random,
    uid,
    registry,
    snapshots: new Snapshots(clock, uid),
    podLogs: options.podLogs,
    openPodStream: options.openPodStream,
  };
  const documents = new NonResourcePaths(registry, options.groups, options.version);
  const started = Promise.withResolvers<void>();

  const handler: ApiHandler = async (request) => {
    try {
      if (request.path === STORE_HEALTH_PATH) await options.probeStore?.();
      return await route(context, documents, options.groups, request);
    } catch (error) {
      return errorResponse(error, request, log);
    }
  };
  return {
    name: "api-server",
    handler,
    ready: () => started.promise,
    run: async (signal) => {
      customResources.load();
      await Promise.all([makeSystemObjects(context), makeDefinitions(context, options.definitions ?? [], log)]);
      const cleaning = customResources.clean(context, signal);
      started.resolve();
      await cleaning;
    },
  };
}

function route(
  context: ServerContext,
  documents: NonResourcePaths,
  groups: readonly ApiGroup[],
  request: ApiRequest,
): MaybePromise<ApiResponse> {
  const parsed = parsePath(request.path);
  if (!parsed) throw pathNotFound();
  const path = parsed.resource;
  if (!path) return documents.serve(request, parsed.segments);
  const group = groups.find(
    ({ group, version, resources }) =>
      group === path.group && version === path.version && resources.some(({ name }) => name === path.resource),
  );
  if (group) {
    const body = decodeBody(request, { findDuplicates: false, maxValues: MAX_MESSAGE_VALUES })?.value;
    return group.handle({ ...request, body });
  }
  const review = reviewAt(path);
  if (review) return serveReview(request, path, review);
  return serveStored(context, request, path);
}

async function serveStored(context: ServerContext, request: ApiRequest, path: ResourcePath): Promise<ApiResponse> {
  const resource = context.registry.find(path.group, path.version, path.resource);
  if (!resource) return unknownResource(path);
  const { namespaced } = resource.definition;
  if (path.namespace !== undefined && !namespaced) return unknownResource(path);
  if (path.namespace === "" || path.name === "") throw badRequest("the path has an empty name or namespace");
  const target = { request, path, resource, warnings: new Set<string>() };
  try {
    return await serveTarget(context, target);
  } catch (error) {
    if (error instanceof StatusError) return statusWithWarnings(error.status, target.warnings);
    throw error;
  }
}

function unknownResource({ group }: ResourcePath): ApiResponse {
  if (group === "") throw pathNotFound();
  return pageNotFound;
}

function serveTarget(context: ServerContext, target: ResourceRequest): MaybePromise<ApiResponse> {
  const { path, resource } = target;
  if (path.name === undefined) return serveCollection(context, target);
  if (resource.definition.namespaced && path.namespace === undefined) return unknownResource(path);
  return path.subresource === undefined ? serveObject(context, target) : serveSubresource(context, target);
}

function errorResponse(error: unknown, request: ApiRequest, log: Logger): ApiResponse {
  if (error instanceof StatusError) return statusWithWarnings(error.status);
  if (error instanceof ObjectTooLarge)
    return statusWithWarnings(statusError("RequestEntityTooLarge", error.message).status);
  log.error({ error, method: request.method, path: request.path }, "request failed");
  const message = "an error on the server has prevented the request from succeeding";
  if (!(error instanceof StoreError)) return statusWithWarnings(statusError("InternalError", message).status);
  const causes = [storeCause(error.message)];
  return statusWithWarnings(statusError("InternalError", `${message}: ${error.message}`, { causes }).status);
}
