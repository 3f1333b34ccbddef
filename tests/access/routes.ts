/** Discovers a listener's routes, and builds a valid request for each. */
import { createFileRegistry, type DescMethod, fromBinary, getOption } from "@bufbuild/protobuf";
import { FileDescriptorProtoSchema } from "@bufbuild/protobuf/wkt";
import { createClient } from "@connectrpc/connect";
import { createGrpcTransport, Http2SessionManager } from "@connectrpc/connect-node";
import { http } from "#proto/gen/google/api/annotations_pb.ts";
import { ServerReflection } from "#proto/gen/grpc/reflection/v1/reflection_pb.ts";
import { SDK_SERVICES } from "#sdkserver/sdk-handlers.ts";

export const nameOf = ({ parent, name }: DescMethod): string => `${parent.typeName}/${name}`;

/** Such as `POST /matches/get`. */
export function restRoutesOf(method: DescMethod): string[] {
  const rule = getOption(method, http);
  return [rule, ...rule.additionalBindings].flatMap(({ pattern }) =>
    pattern.case ? `${pattern.case.toUpperCase()} ${pattern.value}` : [],
  );
}

/** Asks a plaintext gRPC listener for its methods, through reflection. */
export async function methodsAt(port: number): Promise<DescMethod[]> {
  const baseUrl = `http://127.0.0.1:${port}`;
  const sessionManager = new Http2SessionManager(baseUrl);
  const client = createClient(ServerReflection, createGrpcTransport({ baseUrl, sessionManager }));
  const ask = async (query: "listServices" | "fileContainingSymbol", value: string) => {
    async function* requests() {
      yield { messageRequest: { case: query, value } };
    }
    return (await Array.fromAsync(client.serverReflectionInfo(requests())))[0]?.messageResponse;
  };
  const methods: DescMethod[] = [...ServerReflection.methods];
  const listed = await ask("listServices", "");
  for (const { name } of listed?.case === "listServicesResponse" ? listed.value.service : []) {
    const found = await ask("fileContainingSymbol", name);
    const encoded = found?.case === "fileDescriptorResponse" ? found.value.fileDescriptorProto : [];
    const files = encoded.map((bytes) => fromBinary(FileDescriptorProtoSchema, bytes));
    const registry = createFileRegistry(files[0]!, (path) => files.find((file) => file.name === path));
    methods.push(...registry.getService(name)!.methods);
  }
  sessionManager.abort();
  return methods;
}

const MATCH = {
  matchId: "m-1",
  gameServerName: "a",
  matchUid: "uid/1",
  players: ["ann"],
  matches: { "uid/1": "a" },
  pageSize: 1,
  listServices: "*",
};

/** The JSON of a request, with those of `fields` that the method has. */
export function requestFor({ input }: DescMethod, fields: object) {
  const names = input.fields.map(({ jsonName }) => jsonName);
  // An allocation by match ID would begin with lookups.
  const all = input.name === "AllocationRequest" ? { ...fields, region: undefined } : { ...MATCH, ...fields };
  return Object.fromEntries(Object.entries(all).filter(([name, value]) => names.includes(name) && value !== undefined));
}

/** Every REST route of the SDK server. Those that take a body get a malformed one, so that they change nothing. */
export const sdkRoutes = (): { route: string; body: string | undefined }[] =>
  SDK_SERVICES.flatMap(({ methods }) => methods.flatMap(restRoutesOf)).map((route) => ({
    route: route.replace(/\{[^}]+\}/g, "a"),
    body: route.startsWith("GET") ? undefined : "malformed",
  }));
