/** Fails when an update of Agones' npm SDK brings a call or a field that Stadion does not serve. */
import { globSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { type DescField, type DescMessage, fromJson, type JsonValue, ScalarType, toBinary } from "@bufbuild/protobuf";
import { Client, credentials, type MethodDefinition, status } from "@grpc/grpc-js";
import { expect, onTestFinished, test } from "vitest";
import { SDK_SERVICES } from "./sdk-handlers.ts";
import { serve } from "./testing/shared-server-fixture.ts";

type Message = { toObject(): object };
type Call = MethodDefinition<Message, Message>;

const require = createRequire(import.meta.url);
const folder = dirname(require.resolve("@google-cloud/agones-sdk/package.json"));
const CALLS = globSync("lib/**/*_grpc_pb.js", { cwd: folder })
  .flatMap((file) => Object.values<Record<string, Call>>(require(join(folder, file))))
  .flatMap((service) => Object.values(service));

const METHODS = new Map(
  SDK_SERVICES.flatMap(({ typeName, methods }) => methods.map((method) => [`/${typeName}/${method.name}`, method])),
);

/** The message in JSON, with a value other than the default in every field. */
function filled(type: DescMessage): JsonValue {
  if (type.typeName === "google.protobuf.Int64Value") return 1;
  if (type.typeName === "google.protobuf.FieldMask") return "path";
  const value = ({ message, scalar }: DescField) => {
    if (message) return filled(message);
    return scalar === ScalarType.BOOL ? true : "1";
  };
  const shaped = (field: DescField) => {
    if (field.fieldKind === "map") return { key: value(field) };
    return field.fieldKind === "list" ? [value(field)] : value(field);
  };
  return Object.fromEntries(type.fields.map((field) => [field.jsonName, shaped(field)]));
}

/** The paths of the fields that have their default value. */
function unset(value: unknown, path: string): string[] {
  if (!value || (Array.isArray(value) && value.length === 0)) return [path];
  if (typeof value !== "object") return [];
  return Object.entries(value).flatMap(([key, inner]) => unset(inner, `${path}.${key}`));
}

const bytesOf = (type: DescMessage) => Buffer.from(toBinary(type, fromJson(type, filled(type))));

test("the SDK's calls are found", () => {
  expect(CALLS.map(({ path }) => path)).toEqual(
    expect.arrayContaining(["/agones.dev.sdk.SDK/Ready", "/agones.dev.sdk.beta.SDK/GetList"]),
  );
});

test.each(CALLS)("$path has every field of the SDK's messages", (call) => {
  const method = METHODS.get(call.path);
  if (!method) throw new Error(`Stadion has no call ${call.path}`);
  const kind = call.requestStream ? "client_streaming" : call.responseStream ? "server_streaming" : "unary";
  expect(method.methodKind).toBe(kind);
  expect(unset(call.requestDeserialize(bytesOf(method.input)).toObject(), "request")).toEqual([]);
  expect(unset(call.responseDeserialize(bytesOf(method.output)).toObject(), "response")).toEqual([]);
});

test("the SDK server has a handler for every unary call", async () => {
  const { server } = await serve();
  const client = new Client(`127.0.0.1:${server.environment.AGONES_SDK_GRPC_PORT}`, credentials.createInsecure());
  onTestFinished(() => client.close());
  const same = (bytes: Buffer) => bytes;
  const codeOf = (path: string) =>
    new Promise((resolve) =>
      client.makeUnaryRequest(path, same, same, Buffer.alloc(0), (error) => resolve(error?.code)),
    );
  expect(await codeOf("/agones.dev.sdk.SDK/Missing")).toBe(status.UNIMPLEMENTED);
  for (const { path, requestStream, responseStream } of CALLS)
    if (!requestStream && !responseStream) expect(await codeOf(path), path).not.toBe(status.UNIMPLEMENTED);
});
