/**
 * An empty OpenAPI v2 document. Clients prefer v3, but kubectl still requests v2 before applying a `List`, and skips
 * client-side validation for kinds it does not find.
 */
import type { BytesResponse } from "#api/meta/exchange.ts";
import { stringifyJson } from "#api/meta/json.ts";

/**
 * Clients request `v2@v1.0`, which is not a valid content type. The body is gnostic's `openapi.v2.Document` in
 * protobuf.
 */
const PROTOBUF = "application/com.github.proto-openapi.spec.v2.v1.0+protobuf";
const INFO = { title: "Stadion", version: "unversioned" };

export function openApiVersion2(accept: string | undefined): BytesResponse {
  const protobuf = accept?.includes("proto-openapi.spec.v2") ?? false;
  const json = () =>
    new TextEncoder().encode(stringifyJson({ swagger: "2.0", info: INFO, paths: {}, definitions: {} }));
  return {
    type: "bytes",
    status: 200,
    contentType: protobuf ? PROTOBUF : "application/json",
    body: protobuf ? message([1, "2.0"], [2, message([1, INFO.title], [2, INFO.version])]) : json(),
  };
}

/** A protobuf message of length-delimited fields with small numbers, none of 128 bytes or more. */
function message(...fields: readonly (readonly [number: number, value: string | Uint8Array])[]): Uint8Array {
  return Buffer.concat(
    fields.map(([number, value]) => {
      const bytes = Buffer.from(value);
      return Buffer.concat([Buffer.of((number << 3) | 2, bytes.length), bytes]);
    }),
  );
}
