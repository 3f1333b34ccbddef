import { describe, expect, test } from "vitest";
import {
  amount,
  durationMs,
  hostAddress,
  imageName,
  labelName,
  notEmpty,
  pastTime,
  portRange,
  readableBy,
} from "./arguments.ts";

/** The error message, or `undefined` if the value is accepted. */
const errorOf = (parse: (text: string) => unknown, text: string): string | undefined => {
  try {
    readableBy(parse)(text);
  } catch (error) {
    return (error as Error).message;
  }
};

test("an invalid port range is rejected with the rule that it breaks", () => {
  expect(portRange("7000-7000")).toEqual({ first: 7000, last: 7000 });
  expect(errorOf(portRange, "8000-7000")).toBe("The first port must not be greater than the last.");
  for (const text of ["0-7000", "7000-65536", "70000-80000"])
    expect(errorOf(portRange, text)).toContain("between 1 and 65535");
  for (const text of ["", "7000", "a-b", "7000-8000-9000", "-1-5", "7e3-8000", " 7000-8000"])
    expect(errorOf(portRange, text)).toContain("FIRST-LAST");
});

test("a duration can have days", () => {
  const hours = ["1d", "0.5d", "1d12h", "90d", "3600"].map((text) => durationMs(text) / 3_600_000);
  expect(hours).toEqual([24, 12, 36, 2160, 1]);
  for (const text of ["d", "-1d", "1h1d", "1dd", "1d1"]) expect(errorOf(durationMs, text), text).toContain("7d");
});

test("a past time is a duration, a date in UTC or a time with its zone", () => {
  const parse = (text: string) => pastTime(text, Date.parse("2027-01-10T12:00:00Z"));
  for (const text of ["36h", "1d12h", "2027-01-09", "2027-01-09T00:00:00Z", "2027-01-09 01:00:00.000+01:00"])
    expect(new Date(parse(text)).toISOString(), text).toBe("2027-01-09T00:00:00.000Z");
  for (const text of ["yesterday", "08:00", "2027-02-30", "2027-01-09T08:00:00", "09.01.2027"])
    expect(errorOf(parse, text), text).toContain("UTC");
});

test("an amount must be a positive quantity", () => {
  for (const text of ["1", "500m", "8Gi"]) expect(errorOf(amount, text)).toBeUndefined();
  for (const text of ["0", "-2", "-1Gi", "0Mi"]) expect(errorOf(amount, text)).toBe("It must be greater than zero.");
  for (const text of ["", "much", "8GB"])
    expect(errorOf(amount, text)).toBe("It must be a quantity, such as 2, 500m or 8Gi.");
});

test("an address must be a host name or a specific IP address", () => {
  for (const text of ["192.168.1.20", "2001:db8::1", "games.example.com", "my-host", "Host1"])
    expect(errorOf(hostAddress, text)).toBeUndefined();
  for (const text of ["", "999.1.1.1", "1.2.3", "0.0.0.0", "::", "a b", "http://x", "192.168.1.20:7000", "-x"])
    expect(errorOf(hostAddress, text)).toContain("IP address");
});

describe("names", () => {
  test("an image name must be a valid image reference", () => {
    for (const text of [
      "game",
      "my-game:1.2",
      "localhost:5000/a/b_c",
      "registry.example.com/x__y:V1",
      "a/b@sha256:".padEnd(43, "0"),
    ])
      expect(errorOf(imageName, text)).toBeUndefined();
    for (const text of ["", "Bad Name!", "Upper", "a//b", "/a", "a/", "a:", "a:b c", "-a"])
      expect(errorOf(imageName, text)).toContain("an image name");
  });

  test("a fleet name must be a DNS label", () => {
    expect(errorOf(labelName, "arena-2")).toBeUndefined();
    for (const text of ["", "Grüße!", "a.b", "Arena", "-a", "a".repeat(64)])
      expect(errorOf(labelName, text)).toBe(
        "It must be 1 to 63 lowercase letters, digits or '-', and start and end with a letter or digit, such as my-game-2.",
      );
  });

  test("a folder name must not be empty", () => {
    expect(errorOf(notEmpty, "x")).toBeUndefined();
    expect(errorOf(notEmpty, "")).toBe("It must not be empty.");
  });
});
