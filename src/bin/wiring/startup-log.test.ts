import { expect, test } from "vitest";
import { encodeFeatureGates, featureGates } from "#api/agones/feature-gates.ts";
import { readConfig } from "#runtime/config.ts";
import { createLogger } from "#runtime/logger.ts";
import packageJson from "../../../package.json" with { type: "json" };
import { CONTROLLER } from "./settings-kubernetes.ts";
import { logStartup } from "./startup-log.ts";

test("a program first logs its log level, version, feature gates and each setting by flag name", () => {
  const lines: string[] = [];
  const log = createLogger({ source: "controller", destination: { write: (line) => void lines.push(line) } });
  const argv = ["--min-port=7000", "--sidecar-cpu-request=30m", "--log-level=debug", "--listen-address=127.0.0.1"];
  const config = readConfig(CONTROLLER.options, { argv, env: { NUM_WORKERS: "100" } });
  const gates = featureGates({ PlayerTracking: true });
  logStartup(log, "starting gameServer operator...", config, gates);

  const line = { time: expect.any(String), severity: "info", source: "controller" };
  const [level, start] = lines.map((text) => JSON.parse(text));
  expect(level).toEqual({ ...line, message: "Setting LogLevel configuration", logLevel: "debug" });
  const logged = Object.keys(CONTROLLER.options).filter((flag) => !/cpu-limit|memory/.test(flag));
  expect(start).toMatchObject({
    ...line,
    message: "starting gameServer operator...",
    version: packageJson.version,
    featureGates: encodeFeatureGates(gates),
    ctlConf: { "min-port": 7000, "num-workers": 100, "sidecar-cpu-request": "30m" },
  });
  expect(start.featureGates).toContain("PlayerTracking=true");
  expect(Object.keys(start.ctlConf).toSorted()).toEqual(logged.toSorted());
});
