/** `stadion status` on a real API server, where several replicas report requests with the chart's service accounts. */
import { mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import { serverOf } from "#tests/controller-harness/allocation.ts";
import { fleetOf } from "#tests/controller-harness/changes.ts";
import { postAllocation } from "#tests/process-harness/allocator-clients.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { ALLOCATIONS_PATH, Installation } from "./rig/installation.ts";

const ROOT = join(import.meta.dirname, "..", "..");
const selectors = [{ matchLabels: { "agones.dev/fleet": "arena" } }];

test("the requests of all replicas add up, and outlast a replica that is killed", { timeout: 300_000 }, async () => {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), "stadion-status-")));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  await using installation = await Installation.open(ROOT, folder, ["agones.extensions.replicas=1"]);
  const { client, controlPlane } = installation;
  await client.create(FLEETS, fleetOf("arena", 1));
  await client.create(GAMESERVERS, serverOf("only"));
  const [, allocators] = await Promise.all([installation.startExtensions(), installation.start("allocator", 2)]);
  const { "tls.crt": certificate, "tls.key": key } = installation.secret("allocator-client.default");
  const tls = { ca: installation.secret("allocator-tls-ca")["tls-ca.crt"] ?? "", certificate, key };
  const send = async (replica: number, fields: object = {}) => {
    const body = { namespace: "default", gameServerSelectors: selectors, ...fields };
    const options = { tls, servername: "agones-allocator.agones-system.svc" };
    return (await postAllocation(allocators[replica]?.port("httpPort") ?? 0, body, options)).status;
  };
  const status = (...flags: string[]) =>
    startCommand(["--kubeconfig", controlPlane.kubeconfig, "status", ...flags]).ended;
  const expectFleets = (...fleets: object[]) =>
    eventually(
      async () =>
        expect(JSON.parse((await status("-o", "json")).out).allocations.fleets).toEqual(
          expect.arrayContaining(fleets.map((each) => expect.objectContaining(each))),
        ),
      { every: 1000 },
    );

  expect([await send(0), await send(0), await send(1)]).toEqual([200, 429, 429]);
  await send(1, { namespace: "gamez" });
  await client.raw("POST", ALLOCATIONS_PATH, { spec: { selectors } });
  const arena = { namespace: "default", name: "arena", served: 1, refused: 3, cause: "EmptyBuffer" };
  await expectFleets(arena, { namespace: "gamez", refused: 1, cause: "NoMatchingServer" });

  await allocators[0]?.process.kill();
  void send(1, { waitSeconds: 50 }).catch(() => {});
  await expectFleets({ ...arena, waiting: 1 });
  expect((await status()).out).toMatch(/^Players are not getting matches.*\n\nCause: Empty buffer\. Fleet arena /);
  for (const { process } of installation.replicas) expect(process.output).not.toContain("failed to report");
});
