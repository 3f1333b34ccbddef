/** Sends one allocation request over each protocol, on bare HTTP/2 so that no client library changes the response. */
import type { ClientHttp2Session, IncomingHttpHeaders, OutgoingHttpHeaders } from "node:http2";
import { createRegistry, fromBinary, fromJson, type JsonObject, toBinary, toJson } from "@bufbuild/protobuf";
import {
  AllocationRequestSchema,
  AllocationResponseSchema,
  file_allocation_allocation,
} from "#proto/gen/allocation/allocation_pb.ts";
import { ErrorInfoSchema, RetryInfoSchema } from "#proto/gen/google/rpc/error_details_pb.ts";
import { StatusSchema } from "#proto/gen/google/rpc/status_pb.ts";

export const PROTOCOLS = ["grpc", "rest", "aggregated"] as const;
export type Protocol = (typeof PROTOCOLS)[number];

export interface Request {
  readonly namespace: string;
  readonly fleet: string;
  /** Only fields that all protocols spell alike. */
  readonly spec?: JsonObject;
  readonly dryRun?: string;
  readonly fieldValidation?: string;
  /** It is sent, but not enforced, so that the server's response arrives. */
  readonly deadlineSeconds?: number;
  readonly hasUnknownField?: boolean;
  readonly isTruncated?: boolean;
  readonly headers?: OutgoingHttpHeaders;
}

export interface Response {
  readonly status: string;
  /** Includes the trailers. */
  readonly headers: IncomingHttpHeaders;
  readonly body: JsonObject;
}

const registry = createRegistry(file_allocation_allocation, ErrorInfoSchema, RetryInfoSchema);
/** Field 99, with the value 1. */
const UNKNOWN_FIELD = Buffer.from([0x98, 0x06, 0x01]);
const FRAME_HEADER_BYTES = 5;

const selectorsOf = ({ fleet }: Request) => [{ matchLabels: { "agones.dev/fleet": fleet } }];

const messageOf = (request: Request): JsonObject => ({
  namespace: request.namespace,
  gameServerSelectors: selectorsOf(request),
  ...request.spec,
});

const defined = (values: Readonly<Record<string, string | undefined>>): Record<string, string> =>
  JSON.parse(JSON.stringify(values));

const timeoutOf = ({ deadlineSeconds }: Request, unit: string): string | undefined =>
  deadlineSeconds === undefined ? undefined : deadlineSeconds + unit;

function post(
  session: ClientHttp2Session,
  path: string,
  sent: OutgoingHttpHeaders,
  body: Buffer | string,
): Promise<{ headers: IncomingHttpHeaders; bytes: Buffer }> {
  return new Promise((resolve, reject) => {
    const headers: IncomingHttpHeaders = {};
    const chunks: Buffer[] = [];
    const stream = session.request({ ":method": "POST", ":path": path, ...sent });
    for (const part of ["response", "trailers"] as const) stream.on(part, (each) => Object.assign(headers, each));
    stream.on("data", (chunk: Buffer) => chunks.push(chunk));
    stream.on("error", reject).on("close", () => resolve({ headers, bytes: Buffer.concat(chunks) }));
    stream.end(body);
  });
}

async function grpc(session: ClientHttp2Session, request: Request): Promise<Response> {
  const whole = toBinary(AllocationRequestSchema, fromJson(AllocationRequestSchema, messageOf(request)));
  const message = request.isTruncated ? whole.subarray(0, 3) : whole;
  const frame = Buffer.concat([
    Buffer.alloc(FRAME_HEADER_BYTES),
    message,
    ...(request.hasUnknownField ? [UNKNOWN_FIELD] : []),
  ]);
  frame.writeUInt32BE(frame.length - FRAME_HEADER_BYTES, 1);
  const metadata = defined({
    "content-type": "application/grpc",
    te: "trailers",
    "dry-run": request.dryRun,
    "field-validation": request.fieldValidation,
    "grpc-timeout": timeoutOf(request, "S"),
  });
  const path = "/allocation.AllocationService/Allocate";
  const { headers: all, bytes } = await post(session, path, { ...metadata, ...request.headers }, frame);
  const { "grpc-status": code, "grpc-message": text, "grpc-status-details-bin": encoded, ...headers } = all;
  const response = bytes.length > 0 && fromBinary(AllocationResponseSchema, bytes.subarray(FRAME_HEADER_BYTES));
  const status = encoded && fromBinary(StatusSchema, Buffer.from(String(encoded), "base64"));
  const body = {
    ...(response && (toJson(AllocationResponseSchema, response) as JsonObject)),
    ...(text && { message: decodeURIComponent(String(text)) }),
    ...(status && { details: (toJson(StatusSchema, status, { registry }) as JsonObject).details ?? [] }),
  };
  return { status: `code ${code}`, headers, body };
}

async function postJson(
  session: ClientHttp2Session,
  request: Request,
  { path, timeout, headers, body }: { path: string; timeout?: string; headers: OutgoingHttpHeaders; body: object },
): Promise<Response> {
  const query = new URLSearchParams(
    defined({ dryRun: request.dryRun, fieldValidation: request.fieldValidation, timeout }),
  );
  const response = await post(
    session,
    query.size > 0 ? `${path}?${query}` : path,
    { "content-type": "application/json", ...headers, ...request.headers },
    JSON.stringify(body).slice(0, request.isTruncated ? 3 : undefined),
  );
  return {
    status: `HTTP ${response.headers[":status"]}`,
    headers: response.headers,
    body: JSON.parse(String(response.bytes)),
  };
}

const mistakeOf = ({ hasUnknownField }: Request) => hasUnknownField && { waitSecond: 1 };

const rest = (session: ClientHttp2Session, request: Request): Promise<Response> =>
  postJson(session, request, {
    path: "/gameserverallocation",
    headers: defined({ "grpc-timeout": timeoutOf(request, "S") }),
    body: { ...messageOf(request), ...mistakeOf(request) },
  });

/** As the Kubernetes API server passes a request on. */
const aggregated = (session: ClientHttp2Session, request: Request): Promise<Response> =>
  postJson(session, request, {
    path: `/apis/allocation.agones.dev/v1/namespaces/${request.namespace}/gameserverallocations`,
    timeout: timeoutOf(request, "s"),
    headers: { "x-remote-user": "matchmaker", "x-remote-group": "system:masters" },
    body: { spec: { selectors: selectorsOf(request), ...request.spec, ...mistakeOf(request) } },
  });

export const SENDERS: Readonly<Record<Protocol, typeof grpc>> = { grpc, rest, aggregated };
