/** The form that builds an allocation request. */

import type { VNode } from "preact";
import { useRef } from "preact/hooks";
import { FLEET_LABEL } from "#api/agones/constants.ts";
import { parseLabelSelector } from "#api/meta/label-selector-text.ts";
import type { AllocateView } from "../../protocol.ts";
import { Notice } from "./basics.tsx";

interface SelectorForm {
  readonly fleet?: string;
  readonly state?: string;
  readonly labels?: string;
  readonly counter?: string;
  readonly list?: string;
  readonly available?: string;
}

export interface RequestForm {
  readonly selectors: readonly SelectorForm[];
  readonly scheduling?: string;
  readonly matchId?: string;
  readonly loadSeconds?: string;
  readonly parameters?: readonly (readonly [name: string, value: string])[];
  readonly labels?: string;
}

/** Returns the request as JSON. Throws if a field cannot be parsed. */
export function manifestOf({
  selectors,
  scheduling,
  labels = "",
  matchId = "",
  loadSeconds = "",
  parameters,
}: RequestForm): string {
  if (!/^\d{0,9}$/.test(loadSeconds)) throw new Error(`Seconds to load must be a whole number, found "${loadSeconds}"`);
  const added = parseField("Labels to add", labels).map(({ key, operator, values }) => {
    if (operator !== "In" || values.length !== 1)
      throw new Error(`Labels to add must be key=value pairs, found "${labels}"`);
    return [key, values[0]];
  });
  const metadata = added.length > 0 ? { labels: Object.fromEntries(added) } : undefined;
  const match = {
    // A space at either end cannot be seen in the field.
    ...(matchId.trim() && { matchId: matchId.trim() }),
    ...(loadSeconds && { loadSeconds: Number(loadSeconds) }),
    ...(parameters?.length && { parameters: Object.fromEntries(parameters) }),
  };
  return JSON.stringify({ spec: { selectors: selectors.map(selectorOf), scheduling, metadata, ...match } });
}

function parseField(field: string, text: string): ReturnType<typeof parseLabelSelector> {
  try {
    return parseLabelSelector(text);
  } catch (cause) {
    throw new Error(`${field} is not valid: ${(cause as Error).message}`, { cause });
  }
}

function selectorOf(
  { fleet, state = "Ready", labels = "", counter = "", list = "", available = "" }: SelectorForm,
  index: number,
): object {
  if (!/^\d{0,15}$/.test(available)) throw new Error(`Min. available must be a whole number, found "${available}"`);
  const expressions = parseField(`Label selector of selectors[${index}]`, labels);
  const bounds = { minAvailable: Number(available || 1) };
  return {
    ...(fleet && { matchLabels: { [FLEET_LABEL]: fleet } }),
    ...(expressions.length > 0 && { matchExpressions: expressions }),
    gameServerState: state,
    ...(counter.trim() && { counters: { [counter.trim()]: bounds } }),
    ...(list.trim() && { lists: { [list.trim()]: bounds } }),
  };
}

interface FieldProps {
  readonly label: string;
  readonly value: string | undefined;
  readonly onChange: (value: string) => void;
}

const Text = ({ label, value = "", hint, onChange }: FieldProps & { hint: string }): VNode => (
  <label class="field">
    {label}
    <input
      value={value}
      placeholder={hint}
      spellcheck={false}
      onInput={(event) => onChange(event.currentTarget.value)}
    />
  </label>
);

const Choice = ({
  label,
  options,
  value = options[0],
  onChange,
}: FieldProps & { options: readonly string[] }): VNode => (
  <label class="field">
    {label}
    <select value={value} onChange={(event) => onChange(event.currentTarget.value)}>
      {[...new Set([...options, value])].map((option) => (
        <option key={option} value={option}>
          {option || "Any"}
        </option>
      ))}
    </select>
  </label>
);

/** The fleets and parameters since the form opened, in the order of their arrival. No choice or field moves or goes. */
function useOffers({ fleets, parameters }: AllocateView): ReadonlyMap<string, ReadonlySet<string>> {
  const { current: offers } = useRef(new Map<string, ReadonlySet<string>>());
  for (const fleet of fleets) if (!offers.has(fleet)) offers.set(fleet, new Set());
  for (const { fleet, names } of parameters) offers.set(fleet, new Set([...(offers.get(fleet) ?? []), ...names]));
  return offers;
}

const isFor = ({ selectors }: RequestForm, fleet: string): boolean =>
  selectors.some((each) => (each.fleet || fleet) === fleet);

/** Says what the form asks for that the cluster does not have, as after a change while it was open. */
export function OutdatedFields({ form, view }: { form: RequestForm; view: AllocateView }): VNode | null {
  const declared = view.parameters.flatMap(({ fleet, names }) => (isFor(form, fleet) ? names : []));
  const offers = useOffers(view);
  const notes = [
    ...form.selectors.flatMap(({ fleet = "" }) =>
      offers.has(fleet) && !view.fleets.includes(fleet) ? `Fleet ${fleet} no longer exists.` : [],
    ),
    ...(form.parameters ?? []).flatMap(([name]) =>
      declared.includes(name) ? [] : `The parameter ${name} is no longer declared.`,
    ),
  ];
  return notes.length > 0 ? <Notice tone="warning">{[...new Set(notes)].join(" ")}</Notice> : null;
}

export function RequestFields({
  form,
  view,
  onChange,
}: {
  form: RequestForm;
  view: AllocateView;
  onChange: (form: RequestForm) => void;
}): VNode {
  const { selectors } = form;
  const offers = useOffers(view);
  const values = new Map(form.parameters);
  const declaredFor = (some: RequestForm): string[] =>
    [...offers].flatMap(([fleet, names]) => (isFor(some, fleet) ? [...names] : []));
  const declared = [...new Set([...declaredFor(form), ...values.keys()])];
  const update = (changes: Partial<RequestForm>): void => {
    const next = { ...form, ...changes };
    const lost = new Set(declaredFor(form)).difference(new Set(declaredFor(next)));
    // An empty field stands for the default. Another fleet may not have the parameter.
    onChange({ ...next, parameters: next.parameters?.filter(([name, value]) => value && !lost.has(name)) });
  };
  const bind = (index: number, field: keyof SelectorForm): Omit<FieldProps, "label"> => ({
    value: selectors[index]?.[field],
    onChange: (value) => update({ selectors: selectors.with(index, { ...selectors[index], [field]: value }) }),
  });
  return (
    <>
      {[...selectors.keys()].map((index) => (
        <fieldset key={index} class="stack">
          <legend>selectors[{index}]</legend>
          <div class="fields">
            <Choice label="Fleet" options={["", ...offers.keys()]} {...bind(index, "fleet")} />
            <Choice label="State" options={["Ready", "Allocated"]} {...bind(index, "state")} />
          </div>
          <Text label="Label selector" hint="key=value, key in (a, b)" {...bind(index, "labels")} />
          <div class="fields">
            <Text label="Counter" hint="Name" {...bind(index, "counter")} />
            <Text label="List" hint="Name" {...bind(index, "list")} />
            <Text label="Min. available" hint="1" {...bind(index, "available")} />
          </div>
          {selectors.length > 1 && (
            <button type="button" class="small" onClick={() => update({ selectors: selectors.toSpliced(index, 1) })}>
              Remove selector
            </button>
          )}
        </fieldset>
      ))}
      <button
        type="button"
        class="small"
        onClick={() => update({ selectors: [...selectors, { fleet: selectors[0]?.fleet }] })}
      >
        Add fallback selector
      </button>
      <div class="fields">
        <Choice
          label="Scheduling"
          options={["Packed", "Distributed"]}
          value={form.scheduling}
          onChange={(scheduling) => update({ scheduling })}
        />
        <Text label="Labels to add" hint="key=value" value={form.labels} onChange={(labels) => update({ labels })} />
      </div>
      <div class="fields">
        <Text label="Match ID" hint="None" value={form.matchId} onChange={(matchId) => update({ matchId })} />
        <Text
          label="Seconds to load"
          hint="Optional"
          value={form.loadSeconds}
          onChange={(loadSeconds) => update({ loadSeconds })}
        />
      </div>
      {declared.length > 0 && (
        <fieldset class="fields">
          <legend>parameters</legend>
          {declared.map((name) => (
            <Text
              key={name}
              label={name}
              hint="Default"
              value={values.get(name)}
              onChange={(value) => update({ parameters: [...new Map(values).set(name, value)] })}
            />
          ))}
        </fieldset>
      )}
    </>
  );
}
