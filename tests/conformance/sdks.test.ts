import { beforeAll, describe, test } from "vitest";
import { Driver } from "./driver.ts";
import { playExample } from "./example.ts";
import { FAILURE_SCENARIOS } from "./failure-scenarios.ts";
import { MockServer } from "./mock-server.ts";
import { loadingSidecar, localMode, MODES, modeTags, reservePort, useConformanceCluster } from "./modes.ts";
import { fromSequence, SCENARIOS } from "./scenarios.ts";
import { type Consumer, isSelected, loadSdk, SDK_IDS } from "./sdk.ts";
import { BUILD_TIMEOUT_MS } from "./workspace.ts";

describe.each(SDK_IDS.filter(isSelected))("%s", async (id) => {
  const { sdk, workspace } = await loadSdk(id);
  if (sdk.build) testConsumer(sdk.build.bind(sdk, workspace), SDK_IDS.indexOf(id));

  for (const [name, run] of Object.entries(sdk.tests ?? {}))
    test(name, { timeout: BUILD_TIMEOUT_MS }, async () => {
      await using server = await localMode();
      await server.start();
      await run(workspace, { AGONES_SDK_GRPC_HOST: "", ...server.env });
    });
});

function testConsumer(build: () => Promise<Consumer>, turn: number): void {
  let consumer: Consumer;
  beforeAll(async () => {
    consumer = await build();
  }, BUILD_TIMEOUT_MS);

  for (const [name, run] of Object.entries(FAILURE_SCENARIOS))
    test.concurrent(`mock server: ${name}`, async () => {
      await using resources = new AsyncDisposableStack();
      const server = resources.use(new MockServer(await reservePort()));
      await server.listen();
      const drivers: Driver[] = [];
      await run(server, (env) => {
        const driver = resources.use(new Driver(consumer, { AGONES_SDK_HTTP_PORT: String(server.port), ...env }));
        drivers.push(driver);
        return driver;
      });
      for (const driver of drivers) await driver.finish();
    });

  describe("real server", () => {
    // One cluster per SDK, because the supervisor backs off when the same agent is killed repeatedly.
    const cluster = useConformanceCluster();

    for (const [index, { name, recorded, isExclusive, run }] of SCENARIOS.entries())
      for (const [mode, prepare] of Object.entries(MODES))
        test(`${mode}: ${name}`, { concurrent: !isExclusive, tags: modeTags(mode, turn + index) }, async () => {
          await using server = await prepare(cluster, recorded);
          await using driver = new Driver(consumer, server.env);
          const [, subject] = await Promise.all([driver.connect(), server.start()]);
          await run(driver, server, subject);
          await driver.finish();
        });

    test.concurrent("sidecar: the game connects before the sidecar has loaded", async () => {
      await using server = await loadingSidecar(cluster);
      await using driver = new Driver(consumer, server.env);
      const [, subject] = await Promise.all([driver.connect(), server.start()]);
      await fromSequence("life").run(driver, server, subject);
      await driver.finish();
    });

    test("the example game runs as a Fleet", ({ skip }) =>
      consumer.example ? playExample(cluster, consumer.example, consumer.env) : skip());
  });
}
