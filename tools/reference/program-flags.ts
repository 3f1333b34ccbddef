/** The flags of the programs other than `stadion`. */
import { type Option, type Options, variableOf } from "#runtime/config.ts";
import { code, table, withDefault } from "./markdown.ts";

interface Program {
  readonly name: string;
  readonly about: string;
  readonly options: Options;
}

interface Flag extends Option<unknown> {
  readonly program: string;
  readonly name: string;
}

/** Kinds of value that a flag's description or default already shows. */
const EVIDENT =
  /^(an? )?(text|port|integer|number|true or false|duration|quantity|IP address|comma-separated (host|entries|taint keys))/;

export const flagsOf = ({ name: program, options }: Program): Flag[] =>
  Object.entries(options).map(([name, option]) => ({ ...option, program, name }));

const spelling = ({ name, letter }: Flag): string => code(`${letter ? `-${letter}, ` : ""}--${name}`);
const meaning = ({ help, kind }: Flag): string => (EVIDENT.test(kind) ? help : `${help}; takes ${kind}`);
const defaultOf = ({ defaultText }: Flag): string | undefined => defaultText && code(defaultText);
const programsOf = (flags: readonly Flag[]): string => flags.map(({ program }) => program).join(", ");
const isIgnored = ({ help }: Flag): boolean => help.startsWith("ignored;");

export function programSection(program: Program, flags = flagsOf(program)): string {
  const rows = flags.map((flag) => [spelling(flag), withDefault(meaning(flag), defaultOf(flag))]);
  return [
    `### ${code(program.name)}`,
    program.about,
    ...(rows.length > 0 ? [table(["Flag", "Meaning"], rows)] : []),
  ].join("\n\n");
}

const isSetIn = (chart: string, { name }: Flag): boolean => new RegExp(`\\b${variableOf(name)}:`).test(chart);

/** Only names the flags that the chart sets, because users change those through its values. */
function componentSection(program: Program, flags: readonly Flag[], chart: string): string {
  const { managed, other = [] } = Object.groupBy(
    flags.filter((flag) => flag.program === program.name),
    (flag) => (isSetIn(chart, flag) ? "managed" : "other"),
  );
  const section = programSection(program, other);
  return managed ? `${section}\n\nThe chart sets ${managed.map(spelling).join(", ")}.` : section;
}

function sharedRow(uses: readonly Flag[], programCount: number): string[] {
  const first = uses[0] as Flag;
  const defaults = [...Map.groupBy(uses, defaultOf)].map(([text = "none", each]) => `${text} in ${programsOf(each)}`);
  return [
    spelling(first),
    uses.length === programCount ? "all" : programsOf(uses),
    withDefault(meaning(first), defaults.length > 1 ? defaults.join("; ") : defaultOf(first)),
  ];
}

/** A flag that means the same in several programs is listed once. `templatesOf` gives a program's part of the chart. */
export function componentReference(programs: readonly Program[], templatesOf: (program: string) => string): string {
  const flags = programs.flatMap(flagsOf);
  const effective = flags.filter((flag) => !isIgnored(flag));
  const groups = [...Map.groupBy(effective, (flag) => `${flag.name} ${meaning(flag)}`).values()];
  const shared = groups.filter((uses) => uses.length > 1).sort((a, b) => b.length - a.length);
  const { managed, other = [] } = Object.groupBy(shared, (uses) =>
    uses.every((flag) => isSetIn(templatesOf(flag.program), flag)) ? "managed" : "other",
  );
  const own = groups.filter((uses) => uses.length === 1).flat();
  const ignored = flags
    .filter(isIgnored)
    .map((flag) =>
      effective.some(({ name }) => name === flag.name) ? `the ${flag.program}'s ${spelling(flag)}` : spelling(flag),
    );
  return [
    "### Shared flags",
    table(
      ["Flag", "Components", "Meaning"],
      other.map((uses) => sharedRow(uses, programs.length)),
    ),
    ...(managed ? [`The chart sets ${managed.map((uses) => spelling(uses[0] as Flag)).join(", ")}.`] : []),
    `These flags of Agones are accepted and ignored: ${[...new Set(ignored)].join(", ")}.`,
    ...programs.map((each) => componentSection(each, own, templatesOf(each.name))),
  ].join("\n\n");
}
