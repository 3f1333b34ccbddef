import { expect, test } from "vitest";
import { representationOf } from "./accept.ts";

const TABLE = "application/json;as=Table;g=meta.k8s.io;v=v1";

test.each([
  ["application/json; charset=utf-8", "json"],
  ["application/json;stream=watch", "json"],
  ["application/vnd.kubernetes.protobuf, */*", "json"],
  ["text/html, image/gif, *; q=.2, */*; q=.2", "json"],
  [`${TABLE}, application/json`, "table"],
  [`application/json, ${TABLE}`, "json"],
  [`application/json;q=0.5, ${TABLE}`, "table"],
  [`${TABLE}beta1, application/json`, "json"],
])("Accept: %s selects %s", (accept, expected) => {
  expect(representationOf(accept)).toBe(expected);
});

test.each(["text/html", "application/json;as=Table", "application/json;q=0", ";;,"])(
  "Accept: %s is rejected",
  (accept) => {
    expect(() => representationOf(accept)).toThrow("only the following media types are accepted");
  },
);
