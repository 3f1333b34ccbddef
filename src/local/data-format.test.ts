/**
 * `testing/format-1.tar.gz` is a data folder that release e0c4a41 wrote, killed with SIGKILL while four games ran. Its credentials are
 * left out. `objects.json` holds what that release listed, by API path. Never regenerate it: add a fixture for each new format.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { extract } from "tar";
import { expect, onTestFinished, test } from "vitest";
import { parseJson } from "#api/meta/json.ts";
import type { KubeObject } from "#api/meta/object.ts";
import { httpTransport } from "#kube/transport/transport-http.ts";
import { openStateFolder } from "#local-kube/node/state/state-folder.ts";
import { apiSocket } from "./connection.ts";
import { dataFolder, open } from "./testing/embedded-api-fixture.ts";

async function unpack() {
  const folder = dataFolder();
  await extract({ file: join(import.meta.dirname, "testing/format-1.tar.gz"), cwd: folder });
  const listed = parseJson(readFileSync(join(folder, "objects.json"), "utf8")) as unknown as Record<
    string,
    KubeObject[]
  >;
  return { folder, listed };
}

test("every object of a format 1 store is served unchanged", { tags: "extra" }, async () => {
  const { folder, listed } = await unpack();
  onTestFinished((await open(folder)).close);
  const transport = httpTransport({ socketPath: apiSocket(folder) });
  onTestFinished(() => transport.close());
  expect(Object.values(listed).flat()).toHaveLength(98);
  for (const [path, items] of Object.entries(listed))
    expect(await transport.exchange({ method: "GET", path }), path).toHaveProperty("items", items);
});

test("a format 1 node journal yields the record of every Pod", async () => {
  const { folder, listed } = await unpack();
  const state = await openStateFolder(join(folder, "node"), () => expect.unreachable("the journal is corrupt"));
  onTestFinished(() => state.close());
  expect(await state.list()).toHaveLength(4);
  for (const { metadata } of listed["/api/v1/pods"]!)
    expect(await state.load(metadata.uid!)).toMatchObject({ uid: metadata.uid, name: metadata.name });
});
