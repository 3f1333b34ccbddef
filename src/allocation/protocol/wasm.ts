/** Converts `spec.wasm`, and keeps a request that has it from allocators that would ignore it. */
import type { MessageInitShape } from "@bufbuild/protobuf";
import type { WasmAction } from "#api/allocation/wasm.ts";
import type { UrlConfiguration } from "#api/autoscaling/policy.ts";
import type { URLConfiguration, WasmPolicy, WasmPolicySchema } from "#proto/gen/allocation/allocation_pb.ts";
import type { Outcome } from "../outcome.ts";
import { fieldsOf, withoutEmpty } from "./fields.ts";

const GATE = "WasmAllocation";

/**
 * A selector's label that allocators with the feature remove. Its value is invalid, so the others refuse the request at
 * once. A label that merely matches no server would still let them wait for one, or join a running world.
 */
export const WASM_GUARD = { key: "stadion.dev/forwarded-wasm", value: `needs the feature gate ${GATE}` } as const;

/** Whether another allocator refused a valid request because of the guard, or because its own gate is off. */
export const lacksWasm = (outcome: Outcome<unknown>): boolean =>
  outcome.type === "refused" &&
  outcome.failure.info.reason === "INVALID_REQUEST" &&
  outcome.failure.message.includes(GATE);

export const fromWasm = ({ function: name, config, from, hash }: WasmPolicy): WasmAction => ({
  ...withoutEmpty({ function: name, config, hash }),
  from: from?.url ? { url: fromUrl(from.url) } : {},
});

const fromUrl = ({ url, service, caBundle }: URLConfiguration): UrlConfiguration => ({
  ...(url !== undefined && { url }),
  ...(service && { service: fieldsOf(service) }),
  ...(caBundle.length > 0 && { caBundle: Buffer.from(caBundle).toString("base64") }),
});

export function toWasm({ from, ...rest }: WasmAction): MessageInitShape<typeof WasmPolicySchema> {
  const { caBundle, ...endpoint } = from?.url ?? {};
  return { ...rest, from: { url: { ...endpoint, caBundle: Buffer.from(caBundle ?? "", "base64") } } };
}
