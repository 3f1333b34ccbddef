/**
 * Who may make which call, on each listener. It restates docs/reference/security.md and the permissions in
 * docs/reference/matches.md, and imports none of the product's rules. The tests discover the routes, so a new one needs a row.
 * Ping, health and metrics on Kubernetes have no rows, because they serve everyone and change nothing.
 */

/** `connect` is what every authenticated caller has. */
export type Right = "connect" | "allocate" | "read" | "end";

export interface Call {
  readonly needs: Right;
  readonly rest?: string;
  /** Its path below a namespace of the aggregated API, where RBAC decides. */
  readonly aggregated?: string;
  /** Policies pass it on to other clusters. */
  readonly isForwarded?: true;
}

const MATCHES = "stadion.matches.v1.MatchService";
const SUBRESOURCE = "gameserverallocations/matches";

const backendCall = (needs: Right, rest: string, subresource: string): Call => ({
  needs,
  rest: `POST /matches/${rest}`,
  aggregated: `${SUBRESOURCE}/${subresource}`,
  isForwarded: true,
});

const PROBES = {
  "grpc.health.v1.Health/Check": { needs: "connect" },
  "grpc.health.v1.Health/Watch": { needs: "connect" },
  "grpc.reflection.v1.ServerReflection/ServerReflectionInfo": { needs: "connect" },
} as const;

/** The allocator's calls, by gRPC method. */
export const CALLS: Readonly<Record<string, Call>> = {
  "allocation.AllocationService/Allocate": {
    needs: "allocate",
    rest: "POST /gameserverallocation",
    aggregated: "gameserverallocations",
    isForwarded: true,
  },
  [`${MATCHES}/GetMatch`]: backendCall("read", "get", "getmatch"),
  [`${MATCHES}/ListMatches`]: backendCall("read", "list", "listmatches"),
  [`${MATCHES}/CheckMatches`]: backendCall("read", "check", "checkmatches"),
  [`${MATCHES}/JoinMatch`]: backendCall("allocate", "join", "joinmatch"),
  [`${MATCHES}/ConfirmMatch`]: backendCall("allocate", "confirm", "confirmmatch"),
  [`${MATCHES}/EndMatch`]: backendCall("end", "end", "endmatch"),
  [`${MATCHES}/ResolveMatch`]: { needs: "allocate", rest: "POST /matches/resolve", isForwarded: true },
  [`${MATCHES}/MarkMatch`]: { needs: "allocate", rest: "POST /matches/mark", isForwarded: true },
  [`${MATCHES}/AwaitLoad`]: { needs: "allocate" },
  [`${MATCHES}/AbandonLoad`]: { needs: "allocate" },
  [`${MATCHES}/LocateMatch`]: { needs: "allocate" },
  ...PROBES,
};

/** The processor authenticates nobody, so it must serve nothing else. */
export const PROCESSOR_CALLS: readonly string[] = ["allocation.Processor/StreamBatches", ...Object.keys(PROBES)];

export interface Token {
  readonly permissions?: readonly ("read" | "end" | "read-only")[];
  /** Default: the namespaces that the requests name. */
  readonly namespaces?: readonly string[];
  readonly name?: string;
  readonly state?: "expired" | "revoked" | "revoked, with a finalizer" | "unknown" | "only its hash";
}

/** What a caller presents. */
export interface Credentials {
  /** A common name. */
  readonly certificate?: string;
  /** By default, the certificate is valid and has the trusted issuer. */
  readonly flaw?: "another issuer" | "expired";
  readonly token?: Token;
  readonly headers?: Readonly<Record<string, string>>;
}

export interface Caller extends Credentials {
  /** Its rights, or how every one of its calls is refused. */
  readonly gets: readonly Right[] | "Unauthenticated" | "PermissionDenied" | "no connection";
}

export type Callers = Readonly<Record<string, Caller>>;

const ALLOCATE: readonly Right[] = ["connect", "allocate"];
const ALL: readonly Right[] = [...ALLOCATE, "read", "end"];
const FULL: Token = { permissions: ["read", "end"] };

export const CLIENT_PERMISSIONS = "backend=read+end,browser=read,janitor=end";

const CERTIFICATES: Callers = {
  "a certificate": { certificate: "matchmaker", gets: ALLOCATE },
  "a certificate that may read": { certificate: "browser", gets: [...ALLOCATE, "read"] },
  "a certificate that may end": { certificate: "janitor", gets: [...ALLOCATE, "end"] },
  "a certificate that may do both": { certificate: "backend", gets: ALL },
  "a certificate with a similar name": { certificate: "backend-2", gets: ALLOCATE },
};

const TOKENS: Callers = {
  "no credentials": { gets: "Unauthenticated" },
  "a token": { token: {}, gets: ALLOCATE },
  "a token that may read": { token: { permissions: ["read"] }, gets: [...ALLOCATE, "read"] },
  "a token that may end": { token: { permissions: ["end"] }, gets: [...ALLOCATE, "end"] },
  "a token that may do both": { token: FULL, gets: ALL },
  "a token with a certificate's name": { token: { name: "backend" }, gets: ALLOCATE },
  "a read-only token": { token: { permissions: ["read-only"] }, gets: ["connect", "read"] },
  "a read-only token that also lists end": { token: { permissions: ["read-only", "end"] }, gets: ["connect", "read"] },
  "a token for similar namespaces": { token: { ...FULL, namespaces: ["game", "games-2"] }, gets: ["connect"] },
  "a read-only token for another namespace": {
    token: { permissions: ["read-only"], namespaces: ["other"] },
    gets: ["connect"],
  },
  "an expired token": { token: { ...FULL, state: "expired" }, gets: "Unauthenticated" },
  "a revoked token": { token: { ...FULL, state: "revoked" }, gets: "Unauthenticated" },
  "a revoked token with a finalizer": {
    token: { ...FULL, state: "revoked, with a finalizer" },
    gets: "Unauthenticated",
  },
  "an unknown token": { token: { state: "unknown" }, gets: "Unauthenticated" },
  "the stored hash of a token": { token: { ...FULL, state: "only its hash" }, gets: "Unauthenticated" },
};

const REBINDING = { host: "evil.example" };
const WEB_PAGE = { origin: "https://evil.example" };

/** The callers of an allocator, by its settings. Those with TLS have `CLIENT_PERMISSIONS`. */
export const ALLOCATORS = {
  "mTLS and tokens": {
    ...CERTIFICATES,
    ...TOKENS,
    "another issuer's certificate": { certificate: "backend", flaw: "another issuer", gets: "Unauthenticated" },
    "an expired certificate": { certificate: "backend", flaw: "expired", gets: "Unauthenticated" },
    "another issuer's certificate and a token": {
      certificate: "backend",
      flaw: "another issuer",
      token: {},
      gets: ALLOCATE,
    },
    "a certificate and a narrower token": { certificate: "backend", token: {}, gets: ALLOCATE },
    "a certificate and a revoked token": {
      certificate: "backend",
      token: { state: "revoked" },
      gets: "Unauthenticated",
    },
    "a certificate and a proxy's header": {
      certificate: "matchmaker",
      headers: { authorization: "Bearer for-a-proxy" },
      gets: ALLOCATE,
    },
  },
  mTLS: {
    ...CERTIFICATES,
    "no credentials": { gets: "no connection" },
    "a token": { token: FULL, gets: "no connection" },
    "another issuer's certificate": { certificate: "backend", flaw: "another issuer", gets: "no connection" },
    "an expired certificate": { certificate: "backend", flaw: "expired", gets: "no connection" },
    "a certificate and a wider token": { certificate: "matchmaker", token: FULL, gets: ALLOCATE },
  },
  "mTLS, with read for *": {
    "a certificate": { certificate: "matchmaker", gets: [...ALLOCATE, "read"] },
    "a certificate that may end": { certificate: "janitor", gets: ALL },
  },
  plaintext: {
    "no credentials": { gets: ALLOCATE },
    "a token": { token: FULL, gets: ALLOCATE },
  },
  "a local cluster": {
    "no credentials": { gets: ALL },
    "a web page": { headers: WEB_PAGE, gets: "PermissionDenied" },
    "a web page that uses DNS rebinding": { headers: REBINDING, gets: "PermissionDenied" },
  },
  "a local cluster with an allowed host": {
    "no credentials": { gets: ALLOCATE },
    "that host": { headers: { host: "proxy.example" }, gets: ALLOCATE },
    "a web page": { headers: { ...WEB_PAGE, host: "proxy.example" }, gets: "PermissionDenied" },
    "a web page that uses DNS rebinding": { headers: REBINDING, gets: "PermissionDenied" },
  },
  "a local cluster with tokens": TOKENS,
} satisfies Record<string, Callers>;

/** Whether each caller of the extensions server reaches the aggregated API. Anyone may use its admission and discovery. */
export const AGGREGATED_API: Readonly<Record<string, Credentials & { readonly isServed: boolean }>> = {
  "the API server": { certificate: "front-proxy", headers: { "x-remote-user": "ann" }, isServed: true },
  "the API server, without a user": { certificate: "front-proxy", isServed: false },
  "another certificate of its CA": { certificate: "backend", headers: { "x-remote-user": "ann" }, isServed: false },
  "another issuer's certificate": {
    certificate: "front-proxy",
    flaw: "another issuer",
    headers: { "x-remote-user": "ann" },
    isServed: false,
  },
  "an expired certificate": {
    certificate: "front-proxy",
    flaw: "expired",
    headers: { "x-remote-user": "ann" },
    isServed: false,
  },
  "a Pod that names a user": {
    headers: { "x-remote-user": "ann", "x-remote-group": "system:masters" },
    isServed: false,
  },
  "an allocator's token": { token: FULL, isServed: false },
};

/** Whether the node SDK server serves each source address, on both of its ports, and how long it takes to decide. */
export const NODE_SDK_SERVER = {
  "a game on its node": { address: "127.0.0.2", pod: {}, waitMs: 0, isServed: true },
  "a game with a sidecar": { address: "127.0.0.3", pod: { mode: "sidecar" }, waitMs: 0, isServed: false },
  "a game on another node": { address: "127.0.0.4", pod: { nodeName: "elsewhere" }, waitMs: 2000, isServed: false },
  "another Pod": { address: "127.0.0.5", pod: undefined, waitMs: 2000, isServed: false },
} as const;

/** The callers of a local cluster's HTTP listeners. `secret` is the listener's own token or cookie. */
export const LOCAL_CALLERS = {
  "another user": { secret: "none", headers: {} },
  "a wrong secret": { secret: "wrong", headers: {} },
  "the owner": { secret: "right", headers: {} },
  "a web page": { secret: "right", headers: WEB_PAGE },
  "a web page that uses DNS rebinding": { secret: "right", headers: REBINDING },
} as const;

type LocalCaller = keyof typeof LOCAL_CALLERS;
const USERS: readonly LocalCaller[] = ["another user", "a wrong secret", "the owner"];

/** Whom each one serves. Its sockets are in the data folder, which only the owner can enter. */
export const LOCAL_LISTENERS = {
  "Kubernetes API": ["the owner"],
  allocator: USERS,
  metrics: USERS,
  "SDK server": USERS,
  dashboard: ["the owner"],
  "read-only dashboard": ["the owner"],
} satisfies Record<string, readonly LocalCaller[]>;

/** A dashboard with `--read-only` refuses the owner's changes too. */
export const DASHBOARD_CALLS: Readonly<Record<string, "read" | "change">> = {
  "GET /api/view": "read",
  "GET /api/logs": "read",
  "POST /api/dry-run": "read",
  "POST /api/match-log": "read",
  "POST /api/diff": "read",
  "POST /api/allocate": "change",
  "POST /api/end-match": "change",
  "POST /api/scale": "change",
  "POST /api/delete-server": "change",
  "POST /api/delete-fleet": "change",
  "POST /api/roll-back": "change",
  "POST /api/pause": "change",
  "POST /api/promote": "change",
  "POST /api/abort": "change",
};
