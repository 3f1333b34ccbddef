import { expect, test } from "vitest";
import { reaches, tableAddress } from "./listening-address.ts";

test.each([
  ["0100007F", "127.0.0.1"],
  ["00000000000000000000000000000000", "::"],
  ["00000000000000000000000001000000", "::1"],
  ["0000000000000000FFFF00000100007F", "127.0.0.1"],
  ["B80D0120000000000000000007000000", "2001:db8::7"],
])("the table's address %s is %s", (hex, address) => expect(tableAddress(hex)).toBe(address));

const own = () => ["127.0.0.1", "::1", "192.0.2.7", "10.0.0.5", "2001:db8::7"];

test.each([
  ["127.0.0.1", ["127.0.0.1", "0.0.0.0", "::", "127.0.0.2"], ["::1", "127.0.1.1", "10.0.0.5"]],
  ["192.0.2.7", ["192.0.2.7", "0.0.0.0", "::", "127.0.0.2"], ["127.0.0.1", "10.0.0.5", "2001:db8::7"]],
  ["2001:DB8:0::7", ["2001:db8::7", "::"], ["0.0.0.0", "::1", "192.0.2.7"]],
  // Behind NAT.
  ["203.0.113.9", ["10.0.0.5", "0.0.0.0", "::"], ["127.0.0.1", "::1"]],
  ["play.example.com", ["10.0.0.5", "0.0.0.0", "::", "2001:db8::7"], ["127.0.0.1", "::1"]],
  ["localhost", ["127.0.0.1", "::1", "0.0.0.0"], []],
])("players who are sent to %s reach %j, and not %j", (advertised, reached, missed) => {
  expect([...reached, ...missed].filter((each) => reaches(advertised, each, own, () => false))).toEqual(reached);
});

test("a socket on :: that refuses IPv4 is missed only by players who are sent to an IPv4 address", () => {
  const advertised = ["192.0.2.7", "2001:db8::7", "play.example.com"];
  expect(advertised.map((each) => reaches(each, "::", own, () => true))).toEqual([false, true, true]);
});
