import { expect, test } from "vitest";
import { whyUnreachable } from "./diagnose.ts";

test.each([
  ["203.0.113.5", [], "PortClosed"],
  ["2001:db8::5", [], "PortClosed"],
  ["172.32.0.5", [], "PortClosed"],
  ["10.0.0.5", ["10.0.0.6"], "PortClosed"],
  ["10.0.0.5", ["203.0.113.5"], "AddressNotPublic"],
  ["192.168.0.5", ["10.0.0.6"], "AddressNotPublic"],
  ["100.64.0.5", [], "AddressNotPublic"],
  ["fd00::5", [], "AddressNotPublic"],
])("silence from %s, with replies from %j, means %s", (address, reached, reason) => {
  expect(whyUnreachable({ address, port: 7000 }, new Set(reached)).reason).toBe(reason);
});
