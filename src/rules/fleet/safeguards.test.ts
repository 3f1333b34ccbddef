import { expect, test } from "vitest";
import type { Fleet } from "#api/agones/fleet/fleet.ts";
import { SAFEGUARDS_ANNOTATION, safeguardsOf, safeguardWarnings } from "./safeguards.ts";

const annotated = (value: string) => ({ annotations: { [SAFEGUARDS_ANNOTATION]: value } });

test.each([
  [annotated("false"), {}, false, []],
  [annotated("true"), {}, true, []],
  [annotated("off"), {}, true, ['safeguards]: must be "true" or "false", but is "off"']],
  [{}, annotated("false"), true, []],
])("with %j, and %j in the template, a fleet has safeguards: %s", (metadata, inTemplate, isOn, warnings) => {
  const fleet = { metadata, spec: { template: { metadata: inTemplate } } } as Fleet;
  expect(new Set(Object.values(safeguardsOf(fleet)))).toEqual(new Set([isOn]));
  expect(safeguardWarnings(fleet)).toEqual(warnings.map((text) => expect.stringContaining(text)));
});
