import { expect, test } from "vitest";
import { render, template } from "./render.ts";

async function withText(text: string, ...settings: string[]): Promise<Record<string, string>> {
  const objects = Object.entries(await render(["agones.featureGates=ProcessorAllocator=true", ...settings]));
  return Object.fromEntries(
    objects.map(([name, each]) => [name, JSON.stringify(each)]).filter(([, json]) => json?.includes(text)),
  );
}

test("only the two programs that have the callers get the endpoint and its headers", async () => {
  const found = await withText(
    "OTEL_",
    "stadion.tracing.endpoint=http://collector:4318",
    "stadion.tracing.headersSecret=otlp",
  );
  expect(Object.keys(found).sort()).toEqual(["Deployment/agones-allocator", "Deployment/agones-extensions"]);
  for (const json of Object.values(found)) {
    expect(json).toContain('"OTEL_EXPORTER_OTLP_ENDPOINT","value":"http://collector:4318"');
    expect(json).toContain('"valueFrom":{"secretKeyRef":{"key":"headers","name":"otlp","optional":true}}');
  }
});

// The second is as after an upgrade with --reuse-values.
test.for(["stadion.tracing.endpoint=", "stadion.tracing=null"])("with %s, nothing is traced", async (setting) => {
  expect(await withText("OTEL_", setting)).toEqual({});
});

test.for(["collector:4318", "http://user:password@collector"])("the endpoint %s is refused", async (endpoint) => {
  await expect(template([`stadion.tracing.endpoint=${endpoint}`])).rejects.toThrow("endpoint");
});

test("the controller gets the template for log links, unless it is invalid or the history is off", async () => {
  const withUrl = (url: string, ...settings: string[]) =>
    template(settings, "helm", [`--set-literal=stadion.logUrl=${url}`]);
  const url = 'https://logs.example/?q={"pod":"{server}"}&{namespace}{matchId}{from}{to}{fromMs}{toMs}';
  expect(await withUrl(url)).toContain(`value: ${JSON.stringify(url)}`);
  await expect(withUrl(url, "stadion.matchHistoryLimit=0")).rejects.toThrow("matchHistoryLimit");
  for (const invalid of ["https://{namespace}.example/", "https://a:b@logs.example/", "https://logs.example/{pod}"])
    await expect(withUrl(invalid)).rejects.toThrow("logUrl");
});
