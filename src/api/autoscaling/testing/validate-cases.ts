/** Validation cases for a FleetAutoscaler, with the path, reason and message of each error. */
import type { FeatureGates } from "../../agones/feature-gates.ts";
import { quoted } from "../../meta/quote.ts";
import type { ContractCase } from "../../meta/testing/contract-case.ts";
import type { FleetAutoscalerSpec } from "../fleetautoscaler.ts";
import type { BufferPolicy, CapacityPolicy, ChainEntry, FleetAutoscalerPolicy, SchedulePolicy } from "../policy.ts";
import { buffer, CA_BUNDLE } from "./autoscaler-fixture.ts";

export interface ValidationCase extends ContractCase {
  readonly policy: Partial<FleetAutoscalerPolicy>;
  readonly spec?: Partial<FleetAutoscalerSpec>;
  readonly gates?: Partial<FeatureGates>;
  /** Expected errors in order, as `<reason without FieldValue> <path>: <body>`. Empty if valid. */
  readonly errors: readonly string[];
}

const row = (
  name: string,
  policy: Partial<FleetAutoscalerPolicy>,
  errors: readonly string[],
  more: Partial<ValidationCase> = {},
): ValidationCase => ({ name: `${errors.length > 0 ? "rejects" : "accepts"} ${name}`, policy, errors, ...more });

const NEGATIVE = "must be greater than or equal to 0";

const buffered = (changes: Partial<BufferPolicy>): FleetAutoscalerPolicy => ({
  type: "Buffer",
  buffer: { bufferSize: 3, maxReplicas: 30, ...changes },
});
const bufferPath = "spec.policy.buffer";

const buffers: readonly ValidationCase[] = [
  row("a Buffer policy", buffer, []),
  row("a Buffer policy without buffer", { type: "Buffer", buffer: null }, [
    `Required ${bufferPath}: Required value: buffer policy config params are missing`,
  ]),
  row("a minimum above the maximum", buffered({ minReplicas: 31 }), [
    `Invalid ${bufferPath}.minReplicas: Invalid value: 31: minReplicas should be smaller than maxReplicas`,
  ]),
  row("a missing buffer size, which counts as 0", buffered({ bufferSize: undefined }), [
    `Invalid ${bufferPath}.bufferSize: Invalid value: 0: must be at least 1`,
  ]),
  row("a negative buffer size", buffered({ bufferSize: -1 }), [
    `Invalid ${bufferPath}.bufferSize: Invalid value: -1: must be at least 1`,
  ]),
  row("a maximum below the buffer size", buffered({ bufferSize: 31 }), [
    `Invalid ${bufferPath}.maxReplicas: Invalid value: 30: maxReplicas should be bigger than or equal to bufferSize`,
  ]),
  row("a minimum below the buffer size", buffered({ minReplicas: 2 }), [
    `Invalid ${bufferPath}.minReplicas: Invalid value: 2: minReplicas should be bigger than or equal to bufferSize`,
  ]),
  row("a minimum of 0, which means unset", buffered({ minReplicas: 0 }), []),
  row("a buffer with several errors and reports them all", buffered({ minReplicas: 40, bufferSize: 50 }), [
    `Invalid ${bufferPath}.minReplicas: Invalid value: 40: minReplicas should be smaller than maxReplicas`,
    `Invalid ${bufferPath}.maxReplicas: Invalid value: 30: maxReplicas should be bigger than or equal to bufferSize`,
    `Invalid ${bufferPath}.minReplicas: Invalid value: 40: minReplicas should be bigger than or equal to bufferSize`,
  ]),
  ...["1%", "99%"].map((bufferSize) => row(`a buffer of ${bufferSize}`, buffered({ bufferSize, minReplicas: 1 }), [])),
  ...["0%", "100%", "-5%", "5", "", "%", "1.5%", "5%%", "five%"].map((bufferSize) =>
    row(`a buffer of ${JSON.stringify(bufferSize)}`, buffered({ bufferSize, minReplicas: 1 }), [
      `Invalid ${bufferPath}.bufferSize: Invalid value: "${bufferSize}": bufferSize should be between 1% and 99%`,
    ]),
  ),
  row("a percentage without a minimum", buffered({ bufferSize: "10%" }), [
    `Invalid ${bufferPath}.minReplicas: Invalid value: 0: must be at least 1 when bufferSize is a percentage`,
  ]),
];

const capacities: readonly ValidationCase[] = (["Counter", "List"] as const).flatMap((type) => {
  const member = type === "Counter" ? "counter" : "list";
  const path = `spec.policy.${member}`;
  const policy = (changes: Partial<CapacityPolicy>): FleetAutoscalerPolicy => ({
    type,
    [member]: { key: "rooms", bufferSize: 5, maxCapacity: 100n, ...changes },
  });
  return [
    row(`a ${member} policy`, policy({ minCapacity: 5n }), []),
    row(`a ${member} policy with the largest int64 as maxCapacity`, policy({ maxCapacity: 2n ** 63n - 1n }), []),
    row(
      `a ${member} policy when CountsAndLists is off`,
      policy({ bufferSize: 0 }),
      [`Forbidden ${path}: Forbidden: feature CountsAndLists must be enabled`],
      { gates: { CountsAndLists: false } },
    ),
    row(`a ${type} policy without ${member}`, { type }, [
      `Required ${path}: Required value: ${member} policy config params are missing`,
    ]),
    row(`a ${member} policy's minimum above its maximum`, policy({ minCapacity: 101n }), [
      `Invalid ${path}.minCapacity: Invalid value: 101: minCapacity should be smaller than maxCapacity`,
    ]),
    row(`a ${member} policy's buffer of 0`, policy({ bufferSize: 0 }), [
      `Invalid ${path}.bufferSize: Invalid value: 0: must be at least 1`,
    ]),
    row(`a ${member} policy's maximum below its buffer`, policy({ bufferSize: 101 }), [
      `Invalid ${path}.maxCapacity: Invalid value: 100: maxCapacity should be bigger than or equal to bufferSize`,
    ]),
    row(`a ${member} policy's minimum below its buffer`, policy({ minCapacity: 4n }), [
      `Invalid ${path}.minCapacity: Invalid value: 4: minCapacity should be bigger than or equal to bufferSize`,
    ]),
    row(
      `a ${member} policy with a percentage bufferSize and a minCapacity`,
      policy({ bufferSize: "25%", minCapacity: 1n }),
      [],
    ),
    row(`a ${member} policy with a bufferSize of 100% and no minCapacity`, policy({ bufferSize: "100%" }), [
      `Invalid ${path}.bufferSize: Invalid value: "100%": bufferSize should be between 1% and 99%`,
      `Invalid ${path}.minCapacity: Invalid value: "100%":  when bufferSize in percentage format is used, minCapacity should be more than 0`,
    ]),
  ];
});

const service = { name: "oracle", namespace: "tools" };
const webhook = (webhook: FleetAutoscalerPolicy["webhook"]): FleetAutoscalerPolicy => ({ type: "Webhook", webhook });
const webhookPath = "spec.policy.webhook";
const notAUrl = (url: string) => `Invalid ${webhookPath}.url: Invalid value: ${quoted(url)}: url is not valid`;

const webhooks: readonly ValidationCase[] = [
  row("a webhook with a service", webhook({ service }), []),
  row("a webhook with a URL and a CA bundle", webhook({ url: "https://example.net/size", caBundle: CA_BUNDLE }), []),
  row("a Webhook policy without webhook", { type: "Webhook" }, [
    `Required ${webhookPath}: Required value: webhook policy config params are missing`,
  ]),
  row("a webhook with neither URL nor service", webhook({}), [
    `Required ${webhookPath}: Required value: url should be provided`,
  ]),
  row("a webhook with both URL and service", webhook({ service, url: "http://a" }), [
    `Duplicate ${webhookPath}.url: Duplicate value: "service and url cannot be used simultaneously"`,
  ]),
  ...["", "bm8gY2VydGlmaWNhdGU=", "LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tCg=="].map((caBundle) =>
    row(`a CA bundle without a certificate: ${JSON.stringify(caBundle)}`, webhook({ service, caBundle }), [
      `Invalid ${webhookPath}.caBundle: Invalid value: "${caBundle}": CA Bundle is not valid`,
    ]),
  ),
  ...["http://[::1", ":8000", "http://a:port/", "http://a b/", "/%zz", "a:b/c".replace("a", "1a"), "\u0007"].map(
    (url) => row(`the invalid URL ${JSON.stringify(url)}`, webhook({ url }), [notAUrl(url)]),
  ),
  ...["/size", "size", "", "http://[fe80::1%25eth0]:80/", "http://a:/?q=%zz", "localhost:8000", "//host/p"].map((url) =>
    row(`the unusual but valid URL ${JSON.stringify(url)}`, webhook({ url }), []),
  ),
  row("a webhook with several errors and reports them all", webhook({ service, url: ":", caBundle: "" }), [
    `Duplicate ${webhookPath}.url: Duplicate value: "service and url cannot be used simultaneously"`,
    `Invalid ${webhookPath}.caBundle: Invalid value: "": CA Bundle is not valid`,
    notAUrl(":"),
  ]),
];

const inner = { type: "Buffer", buffer: { bufferSize: 0, maxReplicas: 0 } } as const;
const schedule = (changes: Partial<SchedulePolicy>): FleetAutoscalerPolicy => ({
  type: "Schedule",
  schedule: { policy: inner, ...changes },
});
const period = (activePeriod: SchedulePolicy["activePeriod"]) => schedule({ activePeriod });
const schedulePath = "spec.policy.schedule";
const NO_TZ =
  "CRON_TZ or TZ used in activePeriod is not supported, please use the .schedule.timezone field to specify a timezone";

const schedules: readonly ValidationCase[] = [
  row("a schedule without times; its inner policy is left to the schema", schedule({}), []),
  row(
    "a Schedule policy without schedule, before checking the gate",
    { type: "Schedule" },
    [`Required ${schedulePath}: Required value: schedule policy config params are missing`],
    { gates: { ScheduledAutoscaler: false } },
  ),
  row(
    "a schedule when ScheduledAutoscaler is off",
    period({ startCron: "nonsense" }),
    [`Forbidden ${schedulePath}: Forbidden: feature ScheduledAutoscaler must be enabled`],
    { gates: { ScheduledAutoscaler: false } },
  ),
  ...["Europe/Oslo", "UTC", "Asia/Calcutta", "America/Argentina/Buenos_Aires", ""].map((timezone) =>
    row(`the time zone ${JSON.stringify(timezone)}`, period({ timezone }), []),
  ),
  ...["Mars/Base", "+01:00", "europe/oslo", " "].map((timezone) =>
    row(`the unknown time zone ${JSON.stringify(timezone)}`, period({ timezone }), [
      `Invalid ${schedulePath}.activePeriod.timezone: Invalid value: "${timezone}": Error parsing timezone: unknown time zone ${timezone}\n`,
    ]),
  ),
  row("an end in the past", schedule({ between: { start: "2029-06-01T00:00:00Z", end: "2029-12-31T23:59:59Z" } }), [
    `Invalid ${schedulePath}.between.end: Invalid value: "2029-12-31T23:59:59Z": end time must be after the current time`,
  ]),
  row(
    "an end in the past and before the start, with only the first error",
    schedule({
      between: { start: "2031-01-01T00:00:00Z", end: "2029-12-31T23:59:59Z" },
    }),
    [
      `Invalid ${schedulePath}.between.end: Invalid value: "2029-12-31T23:59:59Z": end time must be after the current time`,
    ],
  ),
  row("an end that is now", schedule({ between: { end: "2030-01-01T00:00:00Z" } }), []),
  row(
    "an end before the start",
    schedule({ between: { end: "2031-01-01T00:00:00Z", start: "2031-02-01T00:00:00Z" } }),
    [
      `Invalid ${schedulePath}.between: Invalid value: {"end":"2031-01-01T00:00:00Z","start":"2031-02-01T00:00:00Z"}: start time must be before end time`,
    ],
  ),
  row("a start in the past", schedule({ between: { start: "2001-01-01T00:00:00Z" } }), []),
  ...["30 17 * * 6,0", "@hourly", "@every 1h", "?/5 * * JAN mon-FRI"].map((startCron) =>
    row(`the cron ${startCron}`, period({ startCron }), []),
  ),
  row("a cron of six fields", period({ startCron: "0 0 0 * * *" }), [
    `Invalid ${schedulePath}.activePeriod.startCron: Invalid value: "0 0 0 * * *": invalid startCron: expected exactly 5 fields, found 6: [0 0 0 * * *]`,
  ]),
  ...["CRON_TZ=Asia/Tokyo 0 9 * * *", "TZ=UTC @daily"].map((startCron) =>
    row(`a cron with a zone: ${startCron}`, period({ startCron }), [
      `Invalid ${schedulePath}.activePeriod.startCron: Invalid value: "${startCron}": ${NO_TZ}`,
    ]),
  ),
  row("TZ anywhere in a cron", period({ startCron: "0 9 * * TZ" }), [
    `Invalid ${schedulePath}.activePeriod.startCron: Invalid value: "0 9 * * TZ": invalid startCron: failed to parse int from TZ: "TZ" must be a whole number`,
    `Invalid ${schedulePath}.activePeriod.startCron: Invalid value: "0 9 * * TZ": ${NO_TZ}`,
  ]),
  ...["2h45m", "1.5h", "300ms", "0s", "1000µs"].map((duration) =>
    row(`the duration ${duration}`, period({ startCron: "@daily", duration }), []),
  ),
  row("an invalid duration, reporting the cron as the value", period({ startCron: "@daily", duration: "1d" }), [
    `Invalid ${schedulePath}.activePeriod.duration: Invalid value: "@daily": invalid duration: time: unknown unit "d" in duration "1d"`,
  ]),
];

const entry = (id: string, policy: object = buffer): ChainEntry => ({ id, ...policy }) as ChainEntry;
const chain = (...chain: (ChainEntry | null)[]): FleetAutoscalerPolicy => ({ type: "Chain", chain });
const chainPath = "spec.policy.chain";
const duplicateId = (id: string) => `Invalid ${chainPath}: Invalid value: "${id}": id of chain entry must be unique`;
const missing = (position: number) => `Required ${chainPath}[${position}]: Required value: valid policy is missing`;

const chains: readonly ValidationCase[] = [
  row("a chain", chain(entry("a"), entry("b"), entry("")), []),
  row(
    "a chain when ScheduledAutoscaler is off",
    chain(entry("a"), entry("a")),
    [`Forbidden ${chainPath}: Forbidden: feature ScheduledAutoscaler must be enabled`],
    { gates: { ScheduledAutoscaler: false } },
  ),
  row("an absent chain", { type: "Chain" }, []),
  row("an empty chain", chain(), []),
  row("duplicate chain entry IDs", chain(entry("a"), entry("b"), entry("a"), entry("a")), [
    duplicateId("a"),
    duplicateId("a"),
  ]),
  row("an entry without a policy", chain(entry("a", { type: "Buffer" })), [
    missing(0),
    `Required ${chainPath}[0].policy.buffer: Required value: buffer policy config params are missing`,
  ]),
  row("an entry without a type", chain(entry("a", { buffer: buffer.buffer })), [missing(0)]),
  row("an entry that is null", chain(entry("a"), null), [missing(1)]),
  row("an entry whose policy does not match its type", chain(entry("a", { type: "Webhook", buffer: buffer.buffer })), [
    `Required ${chainPath}[0].policy.webhook: Required value: webhook policy config params are missing`,
  ]),
  row("an entry with an invalid policy, under the entry's path", chain(entry("a", buffered({ bufferSize: 0 }))), [
    `Invalid ${chainPath}[0].policy.buffer.bufferSize: Invalid value: 0: must be at least 1`,
  ]),
  row("an entry with an invalid schedule", chain(entry("a", period({ startCron: "0 0 0 0 0" }))), [
    `Invalid ${chainPath}[0].policy.schedule.activePeriod.startCron: Invalid value: "0 0 0 0 0": invalid startCron: beginning of range (0) below minimum (1): 0`,
  ]),
];

const on = { gates: { WasmAutoscaler: true } };
const url = "http://files.example.net/scaler.wasm";
const wasm = (wasm: object | null): Partial<FleetAutoscalerPolicy> => ({ type: "Wasm", wasm: wasm as never });
const wasmPath = "spec.policy.wasm";

const modules: readonly ValidationCase[] = [
  row("a Wasm module", wasm({ from: { url: { url } } }), [], on),
  row("a Wasm policy without wasm, before checking the gate", wasm(null), [
    `Required ${wasmPath}: Required value: wasm policy config params are missing`,
  ]),
  row("a module when WasmAutoscaler is off", wasm({ from: {} }), [
    `Forbidden ${wasmPath}: Forbidden: feature WasmAutoscaler must be enabled`,
  ]),
  row(
    "a module without a source URL",
    wasm({ from: { url: null } }),
    [`Required ${wasmPath}.from: Required value: wasm from configuration is missing`],
    on,
  ),
  row(
    "a module URL that breaks the webhook URL rules",
    wasm({ from: { url: { caBundle: "" } } }),
    [
      `Required ${wasmPath}.from.url: Required value: url should be provided`,
      `Invalid ${wasmPath}.from.url.caBundle: Invalid value: "": CA Bundle is not valid`,
    ],
    on,
  ),
];

const interval = (seconds: number) => ({
  spec: { sync: { type: "FixedInterval", fixedInterval: { seconds } } } as const,
});

const others: readonly ValidationCase[] = [
  row(
    "a negative interval",
    buffer,
    [`Invalid spec.sync.fixedInterval.seconds: Invalid value: -1: ${NEGATIVE}`],
    interval(-1),
  ),
  row("an interval of 0, which takes the default", buffer, [], interval(0)),
  row("an unknown type, which is left to the schema", { type: "Guess" as never }, []),
  row("invalid fields of other policy types", { ...buffer, webhook: {}, counter: null }, []),
];

export const cases: readonly ValidationCase[] = [
  ...buffers,
  ...capacities,
  ...webhooks,
  ...schedules,
  ...chains,
  ...modules,
  ...others,
];
