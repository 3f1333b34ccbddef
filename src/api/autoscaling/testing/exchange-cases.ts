/** Cases for the webhook URL, the review request and response, and Wasm module hashes. */

import type { FeatureGates } from "../../agones/feature-gates.ts";
import type { Fleet } from "../../agones/fleet/fleet.ts";
import type { JsonValue } from "../../meta/json.ts";
import type { ContractCase } from "../../meta/testing/contract-case.ts";
import type { UrlConfiguration } from "../policy.ts";
import { CA_BUNDLE } from "./autoscaler-fixture.ts";

interface UrlCase extends ContractCase {
  readonly configuration: UrlConfiguration;
  readonly url?: string;
  readonly error?: string;
}

const service = { name: "oracle", namespace: "tools" };
const serviceWithoutNamespace = { name: "oracle", namespace: "" };

export const urls: readonly UrlCase[] = [
  {
    name: "a URL is used as given",
    configuration: { url: "HTTP://a/%7e?b#c" },
    url: "HTTP://a/%7e?b#c",
  },
  { name: "a service's port defaults to 8000", configuration: { service }, url: "http://oracle.tools.svc:8000" },
  {
    name: "a service's port defaults to 8000 for HTTPS too",
    configuration: { service, caBundle: CA_BUNDLE },
    url: "https://oracle.tools.svc:8000",
  },
  {
    name: "a service with a CA bundle uses HTTPS",
    configuration: { service: { ...service, port: 8443, path: "/size" }, caBundle: CA_BUNDLE },
    url: "https://oracle.tools.svc:8443/size",
  },
  {
    name: "a CA bundle does not change a URL's scheme",
    configuration: { url: "http://a", caBundle: CA_BUNDLE },
    url: "http://a",
  },
  {
    name: "a leading slash is added to the path",
    configuration: { service: { ...service, path: "size/now" } },
    url: "http://oracle.tools.svc:8000/size/now",
  },
  {
    name: "a service without a namespace uses the default namespace",
    configuration: { service: serviceWithoutNamespace },
    url: "http://oracle.default.svc:8000",
  },
  { name: "rejects an empty URL", configuration: { url: "" }, error: "URL was not provided" },
  {
    name: "rejects a configuration with neither URL nor service",
    configuration: {},
    error: "either URL or Service must be provided",
  },
  {
    name: "rejects a configuration with both URL and service",
    configuration: { url: "http://a", service },
    error: "service and url cannot be used simultaneously",
  },
];

interface RequestCase extends ContractCase {
  readonly metadata?: Fleet["metadata"];
  readonly status?: Fleet["status"];
  readonly gates?: Partial<FeatureGates>;
  /** Expected fields of the request besides `uid`, `name` and `namespace`. */
  readonly request: object;
}

const zero = { replicas: 0, readyReplicas: 0, reservedReplicas: 0, allocatedReplicas: 0, allocations: 0n };
const sums = { allocatedCount: 9n, allocatedCapacity: 40n, count: 9n, capacity: 60n };
const fleetMetadata = { labels: { tier: "gold" }, annotations: { owner: "ops" } };
const players = { count: 0n, capacity: 0n };

export const requests: readonly RequestCase[] = [
  { name: "includes missing replica counts as 0", request: { status: zero } },
  {
    name: "includes the exact number of allocations",
    status: { allocations: 2n ** 53n + 1n },
    request: { status: { ...zero, allocations: 2n ** 53n + 1n } },
  },
  {
    name: "includes counters and lists only when they are not empty",
    status: { replicas: 6, counters: { rooms: sums }, lists: {} },
    request: { status: { ...zero, replicas: 6, counters: { rooms: sums } } },
  },
  {
    name: "omits players when PlayerTracking is off",
    status: { players },
    request: { status: zero },
  },
  {
    name: "includes players when PlayerTracking is on",
    status: { players },
    gates: { PlayerTracking: true },
    request: { status: { ...zero, players } },
  },
  {
    name: "includes the Fleet's labels and annotations",
    metadata: fleetMetadata,
    request: { status: zero, ...fleetMetadata },
  },
  {
    name: "omits labels and annotations when FleetAutoscaleRequestMetaData is off",
    metadata: { labels: { tier: "gold" }, annotations: {} },
    gates: { FleetAutoscaleRequestMetaData: false },
    request: { status: zero },
  },
  {
    name: "omits conditions",
    status: {
      replicas: 1,
      conditions: [{ type: "A", status: "True", reason: "B", message: "", lastTransitionTime: "2030-01-01T00:00:00Z" }],
    },
    request: { status: { ...zero, replicas: 1 } },
  },
];

interface ResponseCase extends ContractCase {
  readonly body: JsonValue;
  readonly response?: object;
  readonly error?: string;
}

export const responses: readonly ResponseCase[] = [
  {
    name: "parses a valid response",
    body: { request: null, response: { uid: "u", scale: true, replicas: 9 } },
    response: { uid: "u", scale: true, replicas: 9 },
  },
  {
    name: "defaults missing fields to empty, false and 0",
    body: { response: { uid: null } },
    response: { uid: "", scale: false, replicas: 0 },
  },
  {
    name: "accepts 0 replicas",
    body: { response: { scale: true, replicas: 0 } },
    response: { uid: "", scale: true, replicas: 0 },
  },
  ...[{}, { replicas: null }].map((response) => ({
    name: `requires replicas when scale is true: ${JSON.stringify(response)}`,
    body: { response: { scale: true, ...response } },
    error: "response.replicas is required when response.scale is true",
  })),
  {
    name: "ignores replicas when scale is false",
    body: { response: { scale: false, replicas: "9" } },
    response: { uid: "", scale: false, replicas: 0 },
  },
  ...[null, {}, { response: null }, [], "9", { response: [] }].map((body) => ({
    name: `rejects a body without a response: ${JSON.stringify(body)}`,
    body,
    error: "the response field is missing",
  })),
  ...[1.5, -1, "9", 2147483648, 9007199254740993n].map((replicas) => ({
    name: `rejects the invalid replica count ${replicas}`,
    body: { response: { scale: true, replicas } },
    error: "response.replicas must be a whole number from 0 to 2147483647",
  })),
  {
    name: "rejects a scale that is not a boolean",
    body: { response: { scale: "true" } },
    error: 'response.scale must be true or false, got "true"',
  },
  {
    name: "rejects a uid that is not a string",
    body: { response: { uid: 1 } },
    error: "response.uid must be a string, got 1",
  },
];

interface HashCase extends ContractCase {
  readonly hash?: string;
  readonly matches: boolean;
}

/** The SHA-256 of `abc`. */
const ABC = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";

export const hashes: readonly HashCase[] = [
  { name: "accepts a matching SHA-256", hash: ABC, matches: true },
  { name: "accepts an uppercase hash", hash: ABC.toUpperCase(), matches: true },
  { name: "accepts any module when no hash is set", matches: true },
  { name: "rejects a different hash", hash: `0${ABC.slice(1)}`, matches: false },
];
