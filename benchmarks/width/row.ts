/** The kinds of rows. In a command or a page's query, `{NAME}` stands for what the set-up has put in `stage.names`. */
import type { JsonObject } from "@bufbuild/protobuf";
import type { ViewQuery } from "#dashboard/view-query.ts";
import { hasChromium } from "#tests/process-harness/chromium.ts";
import type { AllocatorClient } from "../../clients/node/src/index.ts";
import { scaled } from "../allocation/allocator-load.ts";
import type { CommandOptions } from "./command.ts";
import type { GrpcMethod, Stage } from "./stage.ts";
import { type Usage, usageOf } from "./usage.ts";

/** Rows that share a cluster and a set-up. They run in order, and may change the cluster. */
export interface Group {
  readonly name: string;
  /** The usual size. Only what it counts may grow with it, or ten times the size would be more than ten times the work. */
  readonly size: number;
  readonly counts: string;
  readonly setUp: (stage: Stage) => Promise<void>;
  readonly rows: readonly Row[];
}

export interface Row extends Steps {
  /** Starts with the name of what it times. */
  readonly name: string;
  /** Returns the usage of the caller: the command, the client, the dashboard's server or the browser. */
  readonly run: (stage: Stage) => Promise<Usage>;
}

interface Steps {
  /** Not measured. */
  readonly before?: (stage: Stage) => Promise<unknown>;
  /** Waits for the effect, and is measured. */
  readonly effect?: (stage: Stage) => Promise<unknown>;
}

/** One call is too short to measure. */
export const CALLS: number = scaled(20);

const KEYS = 8;

export const command = (line: string, { before, effect, ...options }: Steps & CommandOptions = {}): Row => ({
  ...{ name: `stadion ${line}`, before, effect },
  run: (stage) => stage.stadion(line, options),
});

type Call<T> = (stage: Stage, index: number) => T;

const repeated = (name: string, times: number, call: Call<Promise<unknown>>): Row => ({
  name: times > 1 ? `${name} ×${times}` : name,
  run: (stage) =>
    usageOf(process.pid, async () => {
      for (let index = 0; index < times; index++) await call(stage, index);
    }),
});

/** A call of the Node.js client. */
export const client = (
  name: keyof AllocatorClient | `${keyof AllocatorClient} ${string}`,
  call: Call<Promise<unknown>>,
  times = CALLS,
): Row => repeated(`client ${name}`, times, call);

/** A gRPC call of the allocator. */
export const grpc = (method: GrpcMethod, request: Call<JsonObject>): Row =>
  repeated(`grpc ${method}`, CALLS, (stage, index) => stage.grpc(method, request(stage, index)));

export const metrics: Row = repeated("GET /metrics", 5, (stage) => stage.scrape());

/** The data that a page loads, and its rendering if Chromium is installed. The pages of a group must be adjacent. */
export function page(view: ViewQuery["view"], query = ""): readonly Row[] {
  const name = `${view} ${query}`.trim();
  const data: Row = {
    name: `page ${name} ×5`,
    before: (stage) => stage.dashboard.start(),
    run: (stage) => stage.dashboard.load(view, stage.fill(query), 5),
  };
  const rendering: Row = {
    name: `chromium ${name}`,
    before: (stage) => stage.dashboard.openTab(),
    run: (stage) => stage.dashboard.render(view, stage.fill(query)),
  };
  return hasChromium ? [data, rendering] : [data];
}

/** Types the first letters of a search into Matches, and waits for the result of each. */
export function typing(text: string): readonly Row[] {
  const row: Row = {
    name: `chromium typing ×${KEYS}`,
    before: (stage) => stage.dashboard.openTab(),
    run: (stage) => stage.dashboard.render("matches", "", stage.fill(text).slice(0, KEYS)),
  };
  return hasChromium ? [row] : [];
}

/** From the dashboard's start until it has read the cluster. */
export const dashboardStart: Row = { name: "stadion dashboard", run: (stage) => stage.dashboard.start() };
