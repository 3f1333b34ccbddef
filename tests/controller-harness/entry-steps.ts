import type { Allocate } from "#allocation/outcome.ts";
import { pipelineToProcessor } from "#allocation/pipeline.ts";
import type { Client } from "#kube/client.ts";
import type { Clock } from "#runtime/clock.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { gates } from "./embedded-api.ts";

/** Defaults, validates and limits requests before `allocate`, as every process does. Nothing is reported. */
export const withEntrySteps = (allocate: Allocate, clock: Clock): Allocate =>
  pipelineToProcessor(
    { name: "test", run: async () => {}, allocate, join: () => Promise.reject(new Error("no joins")) },
    { client: {} as Client, gates, clock, log },
  ).allocate;
