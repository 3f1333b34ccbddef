import { describe, expect, test } from "vitest";
import { checkWasmHash, WasmHashError, wasmHash } from "#plugins/download-module.ts";
import { WebhookUrlError, webhookUrl } from "#plugins/policy-server.ts";
import { featureGates } from "../agones/feature-gates.ts";
import { fleet } from "../agones/testing/gameserver-fixture.ts";
import { titled } from "../meta/testing/contract-case.ts";
import { ReviewError, responseOf, reviewOf } from "./review.ts";
import { hashes, requests, responses, urls } from "./testing/exchange-cases.ts";

describe("the webhook URL", () => {
  test.each(titled(urls))("%s", (_name, { configuration, url, error }) => {
    const built = () => webhookUrl(configuration);
    if (error === undefined) return expect(built()).toBe(url);
    expect(built).toThrow(WebhookUrlError);
    expect(built).toThrow(error);
  });
});

describe("the review request", () => {
  test.each(titled(requests))("%s", (_name, { metadata, status, gates, request }) => {
    const review = reviewOf({ ...fleet({}, metadata), status }, "u-1", featureGates(gates));
    expect(review).toEqual({ request: { uid: "u-1", name: "duel", namespace: "games", ...request }, response: null });
  });
});

describe("the review response", () => {
  test.each(titled(responses))("%s", (_name, { body, response, error }) => {
    if (response) return expect(responseOf(body)).toEqual(response);
    expect(() => responseOf(body)).toThrow(ReviewError);
    expect(() => responseOf(body)).toThrow(error);
  });
});

describe("the Wasm module hash", () => {
  const module = new TextEncoder().encode("abc");

  test.each(titled(hashes))("%s", (_name, { hash, matches }) => {
    const check = () => checkWasmHash({ hash }, module);
    if (matches) return expect(check).not.toThrow();
    expect(check).toThrow(WasmHashError);
    expect(check).toThrow("hash mismatch for module 'main'");
  });

  test("is lowercase hexadecimal", () => {
    expect(wasmHash(module)).toMatch(/^[0-9a-f]{64}$/);
  });
});
