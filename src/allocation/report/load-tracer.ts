/** Loads OpenTelemetry, but only if the environment names an OTLP endpoint. */
import { extname } from "node:path";
import type { Logger } from "#runtime/logger.ts";
import { otlpEndpointIn } from "#runtime/otlp-endpoint.ts";
import type { openTracer, Tracer } from "./otlp-tracer.ts";

/** The tracer, or undefined if tracing is off. A bad setting only turns it off, because it must not cost players their matches. */
export async function loadTracer(serviceName: string, log: Logger): Promise<Tracer | undefined> {
  const endpoint = otlpEndpointIn(process.env);
  if (endpoint.state === "off") return undefined;
  try {
    if (endpoint.state === "invalid") throw new Error(endpoint.why);
    const file = new URL(`./otlp-tracer${extname(import.meta.url)}`, import.meta.url);
    const loaded: { readonly openTracer: typeof openTracer } = await import(file.href);
    const tracer = loaded.openTracer(serviceName, log);
    log.info({}, "tracing is on");
    return tracer;
  } catch (error) {
    log.warn({ error }, "tracing is off");
    return undefined;
  }
}
