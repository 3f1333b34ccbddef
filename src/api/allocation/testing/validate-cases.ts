/** Validation cases for a GameServerAllocation, with the path and message of each error. */
import type { FeatureGates } from "../../agones/feature-gates.ts";
import type { ContractCase } from "../../meta/testing/contract-case.ts";
import type { GameServerAllocationSpec, GameServerSelector } from "../gameserverallocation.ts";

interface ValidationCase extends ContractCase {
  readonly spec: GameServerAllocationSpec;
  readonly gates?: Partial<FeatureGates>;
  /** Expected errors in order, as `<path>: <body>`. Empty if valid. */
  readonly errors: readonly string[];
}

const row = (
  name: string,
  spec: GameServerAllocationSpec,
  errors: readonly string[] = [],
  gates?: Partial<FeatureGates>,
): ValidationCase => ({ name: `${errors.length > 0 ? "rejects" : "accepts"} ${name}`, spec, errors, gates });

const off = { CountsAndLists: false };
const players = { PlayerAllocationFilter: true };
const unchecked = (text: string) => text as "Packed" & "Counter" & "Ascending";
const negative = "must be greater than or equal to 0";
const selector = (selector: GameServerSelector) => ({ selectors: [selector] });

const wasm = { WasmAllocation: true };

export const refusals: readonly ValidationCase[] = [
  row("a plugin when WasmAllocation is off", { wasm: {} }, [
    "spec.wasm: Forbidden: feature WasmAllocation must be enabled",
  ]),
  row(
    "a plugin without a source",
    { wasm: {} },
    ["spec.wasm.from: Required value: wasm from configuration is missing"],
    wasm,
  ),
  row(
    "a plugin without a URL, and with a short hash",
    { wasm: { from: { url: {} }, hash: "ab" } },
    [
      "spec.wasm.from.url: Required value: url should be provided",
      'spec.wasm.hash: Invalid value: "ab": must be a SHA-256 of 64 hexadecimal digits',
    ],
    wasm,
  ),
  row("a hold of more than a day", { lists: { p: { addValues: ["a"], holdSeconds: 86_401 } } }, [
    "spec.lists[p].holdSeconds: Invalid value: 86401: must be a whole number of seconds from 0 to 86400",
  ]),
  row("a hold without values", { lists: { p: { holdSeconds: 1 } } }, [
    "spec.lists[p].addValues: Required value: holdSeconds needs at least one value to hold",
  ]),
  row("a hold of an empty value", { lists: { p: { addValues: ["a", ""], holdSeconds: 1 } } }, [
    'spec.lists[p].addValues[1]: Invalid value: "": must not be empty, because it names the player of a seat',
  ]),
  row(
    "a hold that the same action undoes",
    { lists: { p: { addValues: ["a", "b", "b"], deleteValues: ["a"], capacity: 1n, holdSeconds: 1 } } },
    [
      "spec.lists[p].capacity: Invalid value: 1: must be at least 2, the number of values to hold",
      'spec.lists[p].deleteValues: Invalid value: "a": must not contain a value that the request holds',
    ],
  ),
  row(
    "held values that are too large to record",
    { lists: { p: { addValues: ["x".repeat(65_533)], holdSeconds: 1 } } },
    ["spec.lists: Invalid value: 65537: the values to hold must total at most 65536 bytes"],
  ),
  row("an unknown scheduling strategy", { scheduling: unchecked("wrong") }, [
    'spec.scheduling: Unsupported value: "wrong": supported values: "Packed", "Distributed"',
  ]),
  row("an unknown label selector operator", selector({ matchExpressions: [{ key: "a", operator: "Like" }] }), [
    'spec.selectors[0].labelSelector: Invalid value: {"matchExpressions":[{"key":"a","operator":"Like"}]}: ' +
      'Error converting label selector: "Like" is not a valid label selector operator',
  ]),
  row("a state other than Ready or Allocated", { required: { gameServerState: "Shutdown" } }, [
    'spec.required.gameServerState: Invalid value: "Shutdown": GameServerState must be either Allocated or Ready',
  ]),
  row(
    "an invalid preferred selector even when selectors is set",
    { selectors: [{}], preferred: [{ gameServerState: "" }] },
    ['spec.preferred[0].gameServerState: Invalid value: "": GameServerState must be either Allocated or Ready'],
  ),
  row(
    "negative player bounds",
    selector({ players: { minAvailable: -1n, maxAvailable: -2n } }),
    [
      `spec.selectors[0].players.minAvailable: Invalid value: -1: ${negative}`,
      `spec.selectors[0].players.maxAvailable: Invalid value: -2: ${negative}`,
      "spec.selectors[0].players.minAvailable: Invalid value: -1: minAvailable cannot be greater than maxAvailable",
    ],
    players,
  ),
  row(
    "a player minimum without a maximum",
    selector({ players: { minAvailable: 1n } }),
    ["spec.selectors[0].players.minAvailable: Invalid value: 1: minAvailable cannot be greater than maxAvailable"],
    players,
  ),
  row(
    "counter and list selectors when CountsAndLists is off",
    selector({ counters: {}, lists: {} }),
    [
      "spec.selectors[0].counters: Forbidden: Feature CountsAndLists must be enabled",
      "spec.selectors[0].lists: Forbidden: Feature CountsAndLists must be enabled",
    ],
    off,
  ),
  row(
    "negative counter bounds",
    selector({ counters: { k: { minCount: -1n, maxCount: -1n, minAvailable: -1n, maxAvailable: -2n } } }),
    [
      `spec.selectors[0].counters[k].minCount: Invalid value: -1: ${negative}`,
      `spec.selectors[0].counters[k].maxCount: Invalid value: -1: ${negative}`,
      `spec.selectors[0].counters[k].minAvailable: Invalid value: -1: ${negative}`,
      `spec.selectors[0].counters[k].maxAvailable: Invalid value: -2: ${negative}`,
      "spec.selectors[0].counters[k]: Invalid value: -2: maxAvailable must zero or greater than minAvailable -1",
    ],
  ),
  row(
    "counter maxima below their minima",
    selector({ counters: { k: { minCount: 5n, maxCount: 4n, minAvailable: 3n, maxAvailable: 2n } } }),
    [
      "spec.selectors[0].counters[k]: Invalid value: 4: maxCount must zero or greater than minCount 5",
      "spec.selectors[0].counters[k]: Invalid value: 2: maxAvailable must zero or greater than minAvailable 3",
    ],
  ),
  row(
    "negative maxima without minima",
    selector({ counters: { k: { maxCount: -1n } }, lists: { k: { maxAvailable: -1n } } }),
    [
      `spec.selectors[0].counters[k].maxCount: Invalid value: -1: ${negative}`,
      "spec.selectors[0].counters[k]: Invalid value: -1: maxCount must zero or greater than minCount 0",
      `spec.selectors[0].lists[k].maxAvailable: Invalid value: -1: ${negative}`,
      "spec.selectors[0].lists[k]: Invalid value: -1: maxAvailable must zero or greater than minAvailable 0",
    ],
  ),
  row("an invalid label key, with markup escaped in the message", selector({ matchLabels: { "<a>": "b" } }), [
    'spec.selectors[0].labelSelector: Invalid value: {"matchLabels":{"\\u003ca\\u003e":"b"}}: Error converting label selector: ' +
      "key: Invalid value: \"<a>\": name part must consist of alphanumeric characters, '-', '_' or '.', and must start and end with " +
      "an alphanumeric character (e.g. 'MyName',  or 'my.name',  or '123-abc', regex used for validation is '([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]')",
  ]),
  row("a list maximum below its minimum", selector({ lists: { k: { minAvailable: 3n, maxAvailable: 2n } } }), [
    "spec.selectors[0].lists[k]: Invalid value: 2: maxAvailable must zero or greater than minAvailable 3",
  ]),
  row(
    "priorities and actions when CountsAndLists is off",
    { priorities: [], counters: {}, lists: {} },
    [
      "spec.priorities: Forbidden: Feature CountsAndLists must be enabled if Priorities is specified",
      "spec.counters: Forbidden: Feature CountsAndLists must be enabled if Counters is specified",
      "spec.lists: Forbidden: Feature CountsAndLists must be enabled if Lists is specified",
    ],
    off,
  ),
  row("an invalid priority", { priorities: [{ type: unchecked("Player"), order: unchecked("Up") }] }, [
    'spec.priorities[0]: Invalid value: "Player": type must be "Counter" or "List"',
    'spec.priorities[0]: Invalid value: "Player": key must not be nil',
    'spec.priorities[0]: Invalid value: "Up": order must be "Ascending" or "Descending"',
  ]),
  row("negative counter values and an amount without an action", { counters: { k: { amount: -1n, capacity: -2n } } }, [
    `spec.counters[k].amount: Invalid value: -1: ${negative}`,
    `spec.counters[k].capacity: Invalid value: -2: ${negative}`,
    'spec.counters[k]: Invalid value: null: action must be "Increment" or "Decrement" if the amount is not nil',
  ]),
  ...["increment", "Double", ""].map((action) =>
    row(`the counter action "${action}"`, { counters: { k: { action, amount: 1n } } }, [
      `spec.counters[k].action: Unsupported value: "${action}": supported values: "Increment", "Decrement"`,
    ]),
  ),
  row("a counter action without an amount", { counters: { k: { action: "Increment" } } }, [
    "spec.counters[k]: Invalid value: null: amount must not be nil if action is not nil",
  ]),
  row("a negative list capacity", { lists: { k: { capacity: -1n } } }, [
    `spec.lists[k].capacity: Invalid value: -1: ${negative}`,
  ]),
  row("a label value of 64 characters", { metadata: { labels: { match: "y".repeat(64) } } }, [
    `spec.metadata.labels: Invalid value: "${"y".repeat(64)}": must be no more than 63 characters`,
  ]),
  row("annotations of more than 256 KiB", { metadata: { annotations: { big: "b".repeat(256 * 1024) } } }, [
    "spec.metadata.annotations: Too long: may not be more than 262144 bytes",
  ]),
];

const full: GameServerAllocationSpec = {
  multiClusterSetting: { enabled: false, policySelector: { matchLabels: { region: "north" } } },
  scheduling: "Distributed",
  selectors: [
    {
      matchLabels: { "agones.dev/fleet": "duel-full" },
      gameServerState: "Allocated",
      counters: { rooms: { minAvailable: 1n, maxCount: 10n } },
      lists: { roster: { minAvailable: 2n, containsValue: "ann" } },
    },
    { matchExpressions: [{ key: "mode", operator: "NotIn", values: ["casual"] }], gameServerState: "Ready" },
  ],
  priorities: [{ type: "List", key: "roster" }],
  metadata: { labels: { match: "m-77" }, annotations: { map: "harbour" } },
  counters: { rooms: { action: "Increment", amount: 1n, capacity: 15n } },
  lists: { roster: { addValues: ["cy"], deleteValues: ["bo"], capacity: 6n } },
};

export const accepted: readonly ValidationCase[] = [
  row("an empty spec", {}),
  row("a request with selectors, priorities, metadata and actions", full),
  row("a list capacity above 1000, which fails only when applied", { lists: { roster: { capacity: 6000n } } }),
  row("a maximum of 0 below a minimum", selector({ counters: { k: { minCount: 5n, minAvailable: 5n } } })),
  row(
    "an invalid players selector, which is not checked when PlayerAllocationFilter is off",
    selector({ players: { minAvailable: -1n } }),
  ),
  {
    ...row("an empty policy selector", { multiClusterSetting: { enabled: true, policySelector: {} } }),
  },
];
