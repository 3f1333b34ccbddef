/** Generates one reference page per kind, and an index. */
import { readFileSync } from "node:fs";
import { isDeepStrictEqual } from "node:util";
import { code, table } from "../reference/markdown.ts";
import { isAddition, isOwnKind } from "./additions.ts";
import { withoutBookkeeping } from "./bookkeeping.ts";
import { type Elsewhere, type Field, fieldsOf } from "./fields.ts";
import { contractKinds, type Kind } from "./kinds.ts";

const GENERATED = "<!-- Generated from the schemas and tools/kinds/examples by `npm run generate -- kinds`. -->";

const ADDED = "†";

/** A field's path as a page shows it. */
type Label = (path: string) => string;

/** The contents of `docs/reference/kinds/`, by file name. */
export function kindPages(): ReadonlyMap<string, string> {
  const kinds = contractKinds();
  return new Map([["README.md", index(kinds)], ...kinds.map((kind) => [fileOf(kind), page(kind, kinds)] as const)]);
}

const fileOf = ({ kind }: Kind): string => `${kind.toLowerCase()}.md`;

/** The example of a page. Its links are relative to that page. */
const exampleOf = (file: string): string => readFileSync(new URL(`examples/${file}`, import.meta.url), "utf8").trim();

function index(kinds: readonly Kind[]): string {
  const rows = kinds.map((kind) => [
    `[${kind.kind}](${fileOf(kind)})`,
    code(kind.apiVersion),
    [kind.plural, ...kind.shortNames].map(code).join(", "),
    String(kind.schema.description),
  ]);
  return `# Kinds\n\n${GENERATED}\n\n${table(["Kind", "API", "Names", "Description"], rows)}\n\n${exampleOf("README.md")}\n`;
}

function page(kind: Kind, kinds: readonly Kind[]): string {
  const fleet = kinds.find((other) => other.kind === "Fleet" && other !== kind);
  const { described, named } = withoutBookkeeping(kind, fieldsOf(kind.schema, elsewhere(kind)));
  const label: Label = (path) => code(path) + (isAddition(kind, path) ? ADDED : "");
  const body = [
    ...sections(described, fleet ? fieldsOf(fleet.schema, elsewhere(fleet)) : [], label),
    ...(named.length > 0 ? [`Stadion keeps its own state in ${named.map(label).join(", ")}.`] : []),
  ];
  const parts = [
    `# ${kind.kind}`,
    GENERATED,
    String(kind.schema.description),
    aboutOf(
      kind,
      body.some((part) => part.includes(ADDED)),
    ),
    "## Example",
    exampleOf(fileOf(kind)),
    ...body,
  ];
  return `${parts.join("\n\n")}\n`;
}

function aboutOf(kind: Kind, hasAdditions: boolean): string {
  const { apiVersion, plural, shortNames, subresources, stored } = kind;
  const lines = [
    `API: ${code(apiVersion)}, ${code(plural)}. Short names: ${shortNames.map(code).join(" or ")}.`,
    stored
      ? `Subresources: ${subresources ? Object.keys(subresources).map(code).join(", ") : "none"}.`
      : "It can only be created.",
    ...(isOwnKind(kind) ? ["Agones lacks this kind."] : []),
    ...(hasAdditions ? [`Agones lacks the fields marked ${ADDED}.`] : []),
  ];
  return lines.map((line) => `- ${line}`).join("\n");
}

/** A field that equals the Fleet's, with all of its members, is only named. */
function sections(fields: readonly Field[], fleetFields: readonly Field[], label: Label): readonly string[] {
  const ofFleet = Map.groupBy(fleetFields, topField);
  return ["spec", "status"].flatMap((part) => {
    const rows = fields.filter(({ path }) => path.startsWith(`${part}.`));
    if (rows.length === 0) return [];
    const shared = [...Map.groupBy(rows, topField)]
      .filter(([name, group]) => isDeepStrictEqual(group, ofFleet.get(name)))
      .map(([name]) => name);
    return [
      `## ${code(part)}`,
      ...(shared.length > 0 ? [`As in a [Fleet](fleet.md#${part}): ${shared.map(label).join(", ")}.`] : []),
      (part === "status" ? statusTable : fieldTable)(
        rows.filter((row) => !shared.includes(topField(row))),
        label,
      ),
    ];
  });
}

/** `spec.ports` for `spec.ports[].name`. */
const topField = ({ path }: Field): string => path.split(/[.[{]/, 2).join(".");

function fieldTable(fields: readonly Field[], label: Label): string {
  const rows = fields.map((field) => [
    label(field.path),
    field.type,
    field.default === undefined ? "" : code(field.default),
    field.limits.join("; "),
    meaningOf(field, fields) + gateOf(field),
  ]);
  return table(["Field", "Type", "Default", "Limits", "Meaning"], rows);
}

/** Users only read a status, so they need a field's possible values, but not the rules for writing it. */
function statusTable(fields: readonly Field[], label: Label): string {
  const rows = fields.map((field) => [
    label(field.path),
    field.values?.map(code).join(", ") ?? field.type,
    meaningOf(field, fields) + gateOf(field),
  ]);
  return table(["Field", "Type or values", "Meaning"], rows);
}

const gateOf = ({ gate }: Field): string => (gate ? ` Gate: [${gate}](../feature-gates.md).` : "");

function meaningOf({ meaning, membersAs }: Field, fields: readonly Field[]): string {
  const text = meaning.replaceAll("<", "&lt;");
  if (!membersAs) return text;
  const first = fields.find(({ path }) => code(path) === membersAs);
  return first?.meaning === meaning ? `See ${membersAs}.` : `${text} Fields: ${membersAs}.`;
}

const POD_TEMPLATE =
  "[PodTemplateSpec](https://kubernetes.io/docs/reference/kubernetes-api/workload-resources/pod-template-v1/)";
const OBJECT_META = "[ObjectMeta](https://kubernetes.io/docs/reference/kubernetes-api/common-definitions/object-meta/)";
const CONDITION = "[as in Kubernetes](../conditions.md)";

/** Groups of fields that are described at another path or on another page, by kind and path. */
const REPEATED: Readonly<Record<string, string>> = {
  "FleetAutoscaler spec.policy.schedule.policy": "those of `spec.policy`, without the types Schedule and Chain",
  "FleetAutoscaler spec.policy.chain":
    "those of `spec.policy`, without the type Chain. Each entry also has a unique `id`, which at most one may omit",
  "GameServerAllocation spec.required": "`spec.selectors`",
  "GameServerAllocation spec.preferred": "`spec.selectors`",
  "GameServerAllocation spec.wasm.from.url": "[FleetAutoscaler](fleetautoscaler.md), its `spec.policy.webhook`",
  "GameServerAllocation status.ports": "[GameServer](gameserver.md#status), its `status.ports`",
  "GameServerAllocation status.addresses": "[GameServer](gameserver.md#status), its `status.addresses`",
};

const elsewhere =
  ({ kind }: Kind): Elsewhere =>
  (path) => {
    if (path === "status.conditions") return CONDITION;
    if (kind === "GameServer") return path === "spec.template" ? POD_TEMPLATE : undefined;
    if (path === "spec.template.spec") return "[GameServer](gameserver.md), its `spec`";
    return path === "spec.template.metadata" ? OBJECT_META : REPEATED[`${kind} ${path}`];
  };
