import { expect, test } from "vitest";
import { parseAllowedHosts, refusedHost } from "./allowed-hosts.ts";

const NONE = new Set<string>();

test.each([
  "localhost",
  "LOCALHOST:9358",
  "game.localhost:80",
  "127.0.0.1:9358",
  "127.1.2.3",
  "[::1]:9358",
  "::1",
  "0.0.0.0:1",
])("accepts %s as Host, and as Origin with or without a scheme", (name) => {
  for (const origin of [undefined, name, `http://${name}`, `ws://${name}`])
    expect(refusedHost({ host: name, origin }, NONE)).toBeUndefined();
});

test.each(["example.com", "localhost.example.com", "127.0.0.1.example.com", "notlocalhost", "192.0.2.1:80", "null"])(
  "rejects %s as Host and as Origin",
  (name) => {
    expect(refusedHost({ host: name }, NONE)).toContain(`the Host "${name}" is not loopback`);
    expect(refusedHost({ host: "localhost", origin: name }, NONE)).toContain("the Origin");
    expect(refusedHost({ host: "localhost", origin: `https://${name}` }, NONE)).toContain("the Origin");
  },
);

test("accepts a request without either header", () => {
  expect(refusedHost({}, NONE)).toBeUndefined();
});

test("accepts the listed names on any port, or all for *", () => {
  const allowed = parseAllowedHosts("Tools.example, [2001:db8::1]");
  expect(refusedHost({ host: "[2001:db8::1]:9358", origin: "https://tools.example:8443" }, allowed)).toBeUndefined();
  expect(refusedHost({ host: "other.tools.example" }, allowed)).toBeDefined();
  expect(refusedHost({ host: "a.example", origin: "null" }, parseAllowedHosts("*"))).toBeUndefined();
});

test.each(["https://a.example", "a.example:80", "a,,b", "*.example"])("parseAllowedHosts rejects %s", (text) => {
  expect(() => parseAllowedHosts(text)).toThrow("without a scheme or port");
});
