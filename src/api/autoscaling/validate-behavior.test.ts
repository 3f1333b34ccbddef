import { expect, test } from "vitest";
import { validateBehavior } from "./validate-behavior.ts";

const buffer = (bufferSize: number | string) => ({ type: "Buffer", buffer: { bufferSize, maxReplicas: 100 } });
const rooms = (bufferSize: number | string) => ({
  type: "Counter",
  counter: { key: "rooms", bufferSize, maxCapacity: 100n },
});
const scheduled = (policy: object) => ({ type: "Schedule", schedule: { policy } });
const chain = (...entries: unknown[]) => ({ type: "Chain", chain: entries });
const WEBHOOK = { type: "Webhook", webhook: { url: "http://scaler.test" } };

const errorsOf = (behavior: object, policy: object) =>
  validateBehavior(behavior, policy, "behavior").map(({ field, body }) => `${field}: ${body}`);

test.each([
  [{ adaptiveBuffer: {} }, buffer("20%")],
  [{ adaptiveBuffer: { maxBufferSize: 5 } }, rooms(5)],
  [{ adaptiveBuffer: { maxBufferSize: 5 } }, chain(WEBHOOK, scheduled(buffer(50)), null, buffer(2))],
  [{ minBufferSize: 5, maxBufferSize: 5 }, chain(scheduled(rooms(50)), buffer("10%"))],
  [
    { minBufferSize: 100 },
    chain(scheduled({ type: "Buffer", buffer: { bufferSize: "5%", maxReplicas: 1 } }), buffer("5%")),
  ],
])("accepts the behavior %j with a compatible policy (case %#)", (behavior, policy) => {
  expect(errorsOf(behavior, policy)).toEqual([]);
});

test.each([
  [{ adaptiveBuffer: {} }, WEBHOOK, /^behavior.adaptiveBuffer: .*needs a Buffer, Counter or List policy/],
  [{ adaptiveBuffer: {} }, chain(buffer(1), rooms(1)), /^behavior.adaptiveBuffer: .*servers and counter "rooms"/],
  [
    { adaptiveBuffer: { maxBufferSize: 4 } },
    buffer(5),
    /^behavior.adaptiveBuffer.maxBufferSize: .*4.*bufferSize \(5\)/,
  ],
  [{ minBufferSize: 2 }, buffer(5), /^behavior.minBufferSize: .*percentage/],
  [{ maxBufferSize: 2 }, chain(buffer("5%"), rooms("5%")), /^behavior.maxBufferSize: .*count the same thing/],
  [{ minBufferSize: 3, maxBufferSize: 2 }, buffer("5%"), /^behavior.minBufferSize: .*3.*maxBufferSize \(2\)/],
  [{ minBufferSize: 101 }, buffer("5%"), /^behavior.minBufferSize: .*101.*maxReplicas \(100\)/],
  [{ minBufferSize: 101 }, rooms("5%"), /^behavior.minBufferSize: .*101.*maxCapacity \(100\)/],
])("rejects the behavior %j, which conflicts with itself or its policy (case %#)", (behavior, policy, error) => {
  expect(errorsOf(behavior, policy)).toEqual([expect.stringMatching(error)]);
});
