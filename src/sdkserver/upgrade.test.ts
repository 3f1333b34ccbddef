/** A game's own `Allocate()` or `Reserve()`, just as an upgrade stops the shared SDK server. */
import { expect, test } from "vitest";
import { SDK_STREAMS_ANNOTATION } from "#rules/match/keys.ts";
import { connect, serve } from "./testing/shared-server-fixture.ts";

/** A Ready server that the supervisor has marked. */
async function closing(hasStream = true) {
  const rig = await serve();
  const sdk = await connect(rig.server);
  if (hasStream) await new Promise((resolve) => sdk.watchGameServer(resolve, () => {}));
  rig.api.write({ metadata: { annotations: { [SDK_STREAMS_ANNOTATION]: "Closing" } }, status: { state: "Ready" } });
  return { ...rig, sdk };
}

test.for(["allocate", "reserve"] as const)("%s() before the stop keeps the SDK server", async (call) => {
  const { servers, sdk } = await closing();
  await sdk[call](60);
  expect(servers.tryClose()).toBe(false);
  await sdk.allocate();
});

test("so does a call that is not written yet", async () => {
  const { servers, sdk, api } = await closing();
  api.faults.push(...Array<"unreachable">(100).fill("unreachable"));
  const call = sdk.allocate();
  await expect.poll(() => api.faults.length).toBeLessThan(100);
  expect(servers.tryClose()).toBe(false);
  api.faults.length = 0;
  await call;
});

test("a call after the stop has been accepted fails, and can be repeated", async () => {
  const { servers, sdk, state } = await closing();
  expect(servers.tryClose()).toBe(true);
  await expect(sdk.allocate()).rejects.toThrow("UNAVAILABLE");
  expect(state()).toBe("Ready");
});

test("a game without a stream neither delays the upgrade nor is refused", async () => {
  const { servers, sdk, state } = await closing(false);
  await sdk.reserve(60);
  expect(servers.tryClose()).toBe(true);
  await sdk.allocate();
  // The reservation protects the server, so the call does not wait for its write.
  await expect.poll(state).toBe("Allocated");
});

test("a server that has stopped does not delay the upgrade", async () => {
  const { servers, server, sdk } = await closing();
  await sdk.allocate();
  await server.stop();
  expect(servers.tryClose()).toBe(true);
});
