/** Reads from the standard variables whether spans are exported. It loads nothing of OpenTelemetry. */

type Environment = Readonly<Record<string, string | undefined>>;

export type OtlpEndpoint =
  | { readonly state: "on" }
  /** `off` was asked for, or is the default. `invalid` is a mistake. */
  | { readonly state: "off" | "invalid"; readonly why: string };

/** The first of a setting's two variables that has a value. */
function settingIn(env: Environment, setting: string): readonly [name: string, value?: string] {
  const general = `OTEL_EXPORTER_OTLP_${setting}`;
  const name = [`OTEL_EXPORTER_OTLP_TRACES_${setting}`, general].find((each) => env[each]?.trim());
  return name ? [name, env[name]?.trim()] : [general];
}

export function otlpEndpointIn(env: Environment): OtlpEndpoint {
  const [endpointName, endpoint] = settingIn(env, "ENDPOINT");
  const [protocolName, protocol = "http/protobuf"] = settingIn(env, "PROTOCOL");
  const exporters = (env.OTEL_TRACES_EXPORTER?.trim() || "otlp").toLowerCase().split(/ *, */);
  if (!endpoint) return { state: "off", why: `${endpointName} is not set` };
  if (env.OTEL_SDK_DISABLED?.trim().toLowerCase() === "true") return { state: "off", why: "OTEL_SDK_DISABLED is true" };
  if (!exporters.includes("otlp"))
    return {
      state: exporters.join() === "none" ? "off" : "invalid",
      why: `OTEL_TRACES_EXPORTER must be otlp, found ${exporters}`,
    };
  // The exporter would send to localhost:4318 instead. The value is not shown, because it may hold a password.
  if (!/^https?:$/.test(URL.parse(endpoint)?.protocol ?? ""))
    return { state: "invalid", why: `${endpointName} must be an http or https URL, such as http://collector:4318` };
  if (protocol !== "http/protobuf")
    return { state: "invalid", why: `${protocolName} must be http/protobuf, found ${protocol}` };
  return { state: "on" };
}
