import { expect, test } from "vitest";
import { parseQuantity } from "#api/meta/quantity.ts";
import { sidecarResources } from "./sidecar-resources.ts";

const resources = (
  texts: readonly [cpuRequest: string, cpuLimit: string, memoryRequest: string, memoryLimit: string],
) => {
  const [sidecarCpuRequest, sidecarCpuLimit, sidecarMemoryRequest, sidecarMemoryLimit] = texts.map((text) =>
    text === "" ? undefined : parseQuantity(text),
  );
  return sidecarResources({ sidecarCpuRequest, sidecarCpuLimit, sidecarMemoryRequest, sidecarMemoryLimit });
};

test("sets the given requests and limits, and accepts a request above a limit of zero", () => {
  expect(resources(["30m", "", "", "64Mi"])).toEqual({ requests: { cpu: "30m" }, limits: { memory: "64Mi" } });
  expect(resources(["2", "0", "", ""]).requests).toEqual({ cpu: "2" });
});

test("reports every invalid quantity with its flag and value", () => {
  expect(() => resources(["2", "1", "-1Mi", ""])).toThrow(
    "--sidecar-cpu-request must not exceed --sidecar-cpu-limit, found 2 and 1\n--sidecar-memory-request must not be negative, found -1Mi",
  );
});
