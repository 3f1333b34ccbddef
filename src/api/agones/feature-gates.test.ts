import { expect, test } from "vitest";
import { titled } from "../meta/testing/contract-case.ts";
import {
  encodeFeatureGates,
  FEATURE_GATES,
  FeatureGateError,
  featureGates,
  parseFeatureGates,
} from "./feature-gates.ts";
import { gates, texts } from "./testing/feature-gates-cases.ts";

test("defines exactly the expected gates, stages and defaults", () => {
  const expected = gates.map(({ name, stage, on }) => [name, { stage, default: on }]);
  expect(FEATURE_GATES).toEqual(Object.fromEntries(expected));
});

test.each(titled(gates))("%s has its default unless overridden", (name, { on }) => {
  expect([featureGates()[name as "Example"], featureGates({ [name]: !on })[name as "Example"]]).toEqual([on, !on]);
});

test.each(titled(texts))("%s", (_name, { text, gates: given, error }) => {
  if (error !== undefined) expect(() => parseFeatureGates(text)).toThrow(new FeatureGateError(error));
  else expect(parseFeatureGates(text)).toEqual(featureGates(given));
});

test("encodeFeatureGates sorts gates by name, and parseFeatureGates reads its output back", () => {
  const given = featureGates({ Example: true });
  const text = encodeFeatureGates(given);
  expect(text).toMatch(
    /^AutopilotPassthroughPort=true&CountsAndLists=true&DisableResyncOnSDKServer=true&Example=true&/,
  );
  expect(parseFeatureGates(text)).toEqual(given);
});

test("ignores the gates of other Agones releases, but still requires a boolean value", () => {
  expect(parseFeatureGates("SafeToEvict=true&StateAllocationFilter=false")).toEqual(featureGates());
  expect(() => parseFeatureGates("SafeToEvict=yes")).toThrow("must be true or false");
});
