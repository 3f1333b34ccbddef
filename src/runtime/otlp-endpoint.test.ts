import { expect, test } from "vitest";
import { otlpEndpointIn } from "./otlp-endpoint.ts";

const ENDPOINT = { OTEL_EXPORTER_OTLP_ENDPOINT: " http://collector:4318 " };

test.for([
  [{}, "off"],
  [{ OTEL_EXPORTER_OTLP_ENDPOINT: " ", OTEL_TRACES_EXPORTER: "otlp" }, "off"],
  [ENDPOINT, "on"],
  [{ OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: "https://collector/v1/traces" }, "on"],
  [{ ...ENDPOINT, OTEL_SDK_DISABLED: "TRUE" }, "off"],
  [{ ...ENDPOINT, OTEL_TRACES_EXPORTER: "none" }, "off"],
  [{ ...ENDPOINT, OTEL_TRACES_EXPORTER: "console, otlp" }, "on"],
  [{ ...ENDPOINT, OTEL_TRACES_EXPORTER: "zipkin" }, "invalid"],
  [{ OTEL_EXPORTER_OTLP_ENDPOINT: "collector:4318" }, "invalid"],
  [{ ...ENDPOINT, OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: "http://" }, "invalid"],
  [{ ...ENDPOINT, OTEL_EXPORTER_OTLP_PROTOCOL: "grpc" }, "invalid"],
  [{ ...ENDPOINT, OTEL_EXPORTER_OTLP_PROTOCOL: "grpc", OTEL_EXPORTER_OTLP_TRACES_PROTOCOL: "http/protobuf" }, "on"],
] as const)("with %o, tracing is %s", ([env, state]) => expect(otlpEndpointIn(env).state).toBe(state));
