import { encodeFeatureGates, type FeatureGates } from "#api/agones/feature-gates.ts";
import { type Quantity, quantityToString } from "#api/meta/quantity.ts";
import type { Logger } from "#runtime/logger.ts";
import { version } from "./version.ts";

type Settings = Readonly<Record<string, unknown>> & { readonly logLevel: string };

/** Logs the same startup lines as Agones: the program, all feature gates and every flag. No setting is secret. */
export function logStartup(log: Logger, message: string, config: Settings, gates: FeatureGates): void {
  log.info({ logLevel: config.logLevel }, "Setting LogLevel configuration");
  const ctlConf = Object.fromEntries(Object.entries(config).map(([key, value]) => [flagOf(key), loggable(value)]));
  log.info({ version, featureGates: encodeFeatureGates(gates), ctlConf }, message);
}

const flagOf = (key: string): string => key.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);

const loggable = (value: unknown): unknown =>
  typeof value === "object" && value !== null && "nano" in value ? quantityToString(value as Quantity) : value;
