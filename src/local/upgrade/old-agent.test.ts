import { mkdtempDisposableSync, readdirSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { type ClusterOptions, openCluster } from "../cluster.ts";

function open(dataDir: string, running: object) {
  const agent = { identity: async () => ({ pid: 1, ready: true, ...running }) };
  const options = { dataDir, agent, installation: {}, gamePorts: { first: 7000, last: 7010 }, onEvent: () => {} };
  return openCluster(options as unknown as ClusterOptions);
}

test.each(["0.9.0", "0.12.0"])("a running agent of %s is refused before the data folder is opened", async (version) => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "stadion-"));
  await expect(open(folder.path, { version })).rejects.toThrow(`must be 0.13.0 or later, but is ${version}`);
  expect(readdirSync(folder.path)).toEqual([]);
});

test.each([{ version: "0.13.0" }, { version: "0.120.0" }, { version: "0.12.0", stopping: true }])(
  "the data folder opens beside the agent %j",
  async (running) => {
    using folder = mkdtempDisposableSync(join(tmpdir(), "stadion-"));
    (await open(folder.path, running)).folder.release();
    expect(readdirSync(folder.path)).toContain("logs");
  },
);
