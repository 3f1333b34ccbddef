/** The parsers behind the Kubernetes API and manifests. */

import assert from "node:assert/strict";
import { parseCron } from "#api/autoscaling/cron.ts";
import { nextOccurrence } from "#api/autoscaling/cron-next.ts";
import { kubernetesSchema } from "#api/core/schemas.ts";
import { formatDuration, parseDuration } from "#api/meta/duration.ts";
import { deepEqual } from "#api/meta/equality.ts";
import { checkJsonLimits } from "#api/meta/input-limits.ts";
import { isJsonObject, type JsonValue, parseJson, stringifyJson } from "#api/meta/json.ts";
import { labelSelectorMatcher, parseLabelSelector } from "#api/meta/label-selector.ts";
import { diffJson } from "#api/meta/patch/json-diff.ts";
import { applyJsonPatch, parseJsonPatch } from "#api/meta/patch/json-patch.ts";
import { applyMergePatch } from "#api/meta/patch/merge-patch.ts";
import { compareQuantities, parseQuantity, quantityToString } from "#api/meta/quantity.ts";
import { parseFieldSelector } from "#local-kube/apiserver/field-selector.ts";
import { applyStrategicMergePatch } from "#local-kube/apiserver/patch/strategic-merge.ts";
import { decodeProtobuf } from "#local-kube/apiserver/protobuf/decode.ts";
import clientGo from "#local-kube/apiserver/protobuf/fixtures/client-go.json" with { type: "json" };
import { duplicateMembers, mayHaveDuplicateKeys } from "#net/http/json-text.ts";
import { yamlDocuments } from "#runtime/yaml/documents.ts";
import { type Target, unlessRefused, valuesIn } from "./target.ts";

const LIMIT = "InputLimitError";
const NOW = Date.UTC(2030, 2, 30);
const POD = stringifyJson({
  metadata: { name: "a", labels: { a: "b" }, finalizers: ["a", "b"] },
  spec: { containers: [{ name: "a", env: [{ name: "A" }, { name: "B" }] }, { name: "b" }] },
});

const PROTOBUF_BODIES = Object.values(clientGo).map(({ hex }) => Buffer.from(hex, "hex"));
// The decoder reports missing tables as malformed input, which would make its target pass without testing anything.
for (const body of PROTOBUF_BODIES) decodeProtobuf(body);

const jsonOf = (text: string): JsonValue | undefined =>
  unlessRefused(["SyntaxError", LIMIT], () => {
    checkJsonLimits(text, 10_000);
    return parseJson(text);
  });

export const API_TARGETS: Readonly<Record<string, Target>> = {
  /** The checks of the text agree with the parsed value, and its text survives a round trip. */
  json: {
    seeds: ['{"a":[9007199254740993,-1e3,"\\ud800\\\\\\"",{}],"a":null, "__proto__" : [ ]}'],
    run: (data) => {
      const text = data.toString();
      const value = jsonOf(text);
      if (value === undefined) return;
      assert.equal(stringifyJson(parseJson(stringifyJson(value))), stringifyJson(value));
      const hasDuplicates = duplicateMembers(text).length > 0;
      if (hasDuplicates) assert.ok(mayHaveDuplicateKeys(text, value));
      if (!mayHaveDuplicateKeys(text, value)) assert.equal(checkJsonLimits(text, 10_000), valuesIn(value));
    },
  },

  /** Every document is a JSON value within the limits. */
  yaml: {
    seeds: [
      "%YAML 1.1\n---\na: &a {b: [1, 0x2, on, 'c', \"d\"]}\ne:\n  <<: *a\n  ? f\n  : |-\n    g\n---\n- !!binary aGk=\n- !!set {a}\n- !!omap [a: 1]\n- !!pairs [a: 1]\n...\n",
    ],
    run: (data) => {
      const documents = unlessRefused(["SyntaxError", LIMIT], () => [
        ...yamlDocuments(data.toString(), { version: data.length % 2 ? "1.1" : "1.2", maxValues: 1000 }),
      ]);
      for (const value of documents ?? []) assert.equal(checkJsonLimits(stringifyJson(value), 1000), valuesIn(value));
    },
  },

  "kubernetes-protobuf": {
    seeds: PROTOBUF_BODIES,
    run: (data) => {
      const object = unlessRefused(["ProtobufError", LIMIT], () => decodeProtobuf(data, 1000));
      if (object) parseJson(stringifyJson(object));
    },
  },

  selectors: {
    seeds: ["a=b,c==d,e!=f,g in (h,i),j notin (k),l,!m,n>5,o<6", "metadata.name=a\\,b,status.phase!=Running"],
    run: (data) => {
      const text = data.toString();
      unlessRefused(["SelectorError"], () => labelSelectorMatcher(parseLabelSelector(text))({ a: "b", n: "7" }));
      unlessRefused(["SelectorError"], () => parseFieldSelector(text));
    },
  },

  /** Cron expressions, durations and quantities. */
  cron: {
    seeds: ["*/5 1-3,7 ? jan-mar sun", "@every 1h30m", "@daily", "-1.5h2ms", "1.5Gi", "12e-3"],
    run: (data) => {
      const text = data.toString();
      const cron = unlessRefused(["CronError"], () => parseCron(text));
      if (cron) assert.ok((nextOccurrence(cron, NOW, "Europe/Berlin") ?? Number.POSITIVE_INFINITY) > NOW);
      const duration = unlessRefused(["DurationError"], () => parseDuration(text));
      if (duration !== undefined) parseDuration(formatDuration(duration));
      const quantity = unlessRefused(["QuantityError"], () => parseQuantity(text));
      if (quantity) assert.equal(compareQuantities(parseQuantity(quantityToString(quantity)), quantity), 0);
    },
  },

  /** No patch changes its arguments, and a JSON Patch equals its operations applied one at a time. */
  patches: {
    seeds: [
      '[{"op":"add","path":"/a","value":{"b":[]}},{"op":"add","path":"/a/b/-","value":1},{"op":"copy","from":"/a","path":"/a/c"},{"op":"move","from":"/a/b/0","path":"/spec/containers/0"},{"op":"remove","path":"/metadata/name"},{"op":"replace","path":"/a/c/b/0","value":2},{"op":"test","path":"/a/b","value":[]}]',
      '{"metadata":{"labels":{"a":null},"$deleteFromPrimitiveList/finalizers":["a"]},"spec":{"$setElementOrder/containers":[{"name":"b"},{"name":"a"}],"containers":[{"name":"a","$retainKeys":["name","env"],"env":[{"name":"A","$patch":"delete"}]}]}}',
    ],
    run: (data) => {
      const [pod, patch] = [parseJson(POD), jsonOf(data.toString())];
      if (patch === undefined || !isJsonObject(pod)) return;
      const before = stringifyJson([pod, patch]);
      const merged = applyMergePatch(pod, patch);
      assert.ok(deepEqual(applyJsonPatch(pod, diffJson(pod, merged)), merged), "the diff does not give the result");
      if (isJsonObject(patch))
        unlessRefused(["StrategicMergePatchError"], () =>
          applyStrategicMergePatch(pod, patch, "io.k8s.api.core.v1.Pod", kubernetesSchema),
        );
      unlessRefused(["JsonPatchError", LIMIT], () => {
        const operations = parseJsonPatch(patch);
        const together = applyJsonPatch(pod, operations);
        const singly = operations.reduce<JsonValue>((value, operation) => applyJsonPatch(value, [operation]), pod);
        assert.equal(stringifyJson(together), stringifyJson(singly));
      });
      assert.equal(stringifyJson([pod, patch]), before);
    },
  },
};
