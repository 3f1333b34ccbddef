/** `spec.wasm`: a plugin that changes the selected server as part of its allocation. */
import type { Static } from "typebox";
import * as Type from "typebox";
import { described } from "../agones/schema/schema.ts";
import { UrlConfiguration, WasmPolicy } from "../autoscaling/policy.ts";

export const DEFAULT_WASM_FUNCTION = "allocate";

export const PLUGIN_NOT_RUN = "a dry run does not run the Wasm plugin, so the result lacks its changes";

const { url, service, caBundle } = UrlConfiguration.properties;

/** As in Agones, decoding requires no field. Validation names those that are missing. */
const Endpoint = Type.Unsafe<UrlConfiguration>(
  Type.Object({
    url,
    service: Type.Optional(
      Type.Partial(Type.Object(service.properties), {
        description: "A Service in the cluster. Mutually exclusive with url.",
      }),
    ),
    caBundle,
  }),
);

export const WasmAction = Type.Object(
  {
    function: Type.Optional(
      Type.String({ description: `The exported function to call. Default: ${DEFAULT_WASM_FUNCTION}.` }),
    ),
    config: WasmPolicy.properties.config,
    from: Type.Optional(
      Type.Object(
        { url: Type.Optional(described(Endpoint, "The HTTP endpoint to download the module from. Required.")) },
        { description: "The source of the module. Required." },
      ),
    ),
    hash: Type.Optional(
      Type.String({
        description: "The expected SHA-256 of the module, in hexadecimal. If empty, the module is not verified.",
      }),
    ),
  },
  {
    description:
      "A WebAssembly plugin that can change the selected server's labels, annotations, counters and lists. Needs the feature gate WasmAllocation.",
  },
);
export type WasmAction = Readonly<Static<typeof WasmAction>>;
