/** Field selectors, such as `fieldSelector=metadata.name=a,status.phase!=Running`. */
import { SelectorError } from "#api/meta/label-requirement.ts";

/** One condition on a field. All conditions of a selector must hold. */
export interface FieldSelectorTerm {
  /** For instance `metadata.name`; which paths are allowed is up to each resource. */
  readonly path: string;
  readonly operator: "=" | "!=";
  readonly value: string;
}

/**
 * Parses a field selector; `==` equals `=`. Terms are sorted by their text, and a term with an empty key and value is
 * dropped. In values, `,`, `=` and backslash are escaped with a backslash. Throws `SelectorError` with Kubernetes'
 * messages.
 */
export function parseFieldSelector(text: string): readonly FieldSelectorTerm[] {
  return splitTerms(text)
    .filter((term) => term !== "" && !/^(!=|==?)$/.test(term))
    .toSorted()
    .map((term) => {
      const operator = /!=|==|=/.exec(term);
      if (!operator) throw new SelectorError(`invalid selector: '${text}'; can't understand '${term}'`);
      return {
        path: term.slice(0, operator.index),
        operator: operator[0] === "!=" ? "!=" : "=",
        value: unescapeValue(term.slice(operator.index + operator[0].length)),
      };
    });
}

/** Splits at unescaped commas. */
function splitTerms(text: string): readonly string[] {
  return text.match(/(?:\\[\s\S]?|[^\\,])+/g) ?? [];
}

function unescapeValue(value: string): string {
  return value.replace(/\\([\s\S]?)|[,=]/g, (match, escaped: string | undefined) => {
    if (escaped === undefined)
      throw new SelectorError(`invalid field selector: unescaped character in value: ${match.charCodeAt(0)}`);
    if (escaped !== "\\" && escaped !== "," && escaped !== "=")
      throw new SelectorError(`invalid field selector: invalid escape sequence: \\${escaped}`);
    return escaped;
  });
}
