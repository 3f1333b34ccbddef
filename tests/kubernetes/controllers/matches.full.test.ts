/** `stadion match` through the aggregator, with RBAC and the documented roles of the programs. */
import { dirname } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { FLEETS } from "#api/agones/resources.ts";
import { startCommand } from "#tests/cli-harness/command-line.ts";
import { fleetOf } from "#tests/controller-harness/changes.ts";
import { editServer, LOADED } from "#tests/controller-harness/matches.ts";
import { eventually } from "#tests/process-harness/eventually.ts";
import { leaderOf, openRigCluster } from "../rig/cluster.ts";
import { accountKubeconfig } from "../rig/permissions.ts";
import { census, serversOf } from "./objects.ts";

const RBAC = "rbac.authorization.k8s.io";

test("a role grants each call alone, and why names the user who ended the match", { timeout: 300_000 }, async () => {
  const { client, server, startController, close } = await openRigCluster("Kubernetes");
  onTestFinished(close);
  await leaderOf([startController("controller")]);
  await client.create(FLEETS, fleetOf("arena", 2));
  await eventually(async () => expect(census(await serversOf(client, "arena"))).toEqual({ Ready: 2 }));

  const commandOf = (kubeconfig: string) => (command: string) =>
    startCommand(`--kubeconfig ${kubeconfig} ${command} -n default`).ended;
  const userWith = async (name: string, resource: string) => {
    const [metadata, apiVersion, path] = [{ name }, `${RBAC}/v1`, `/apis/${RBAC}/v1/namespaces/default`];
    await server.call("POST", "/api/v1/namespaces/default/serviceaccounts", { metadata });
    const rules = [{ apiGroups: ["allocation.agones.dev"], resources: [resource], verbs: ["create"] }];
    await server.call("POST", `${path}/roles`, { apiVersion, kind: "Role", metadata, rules });
    const binding = {
      roleRef: { apiGroup: RBAC, kind: "Role", name },
      subjects: [{ kind: "ServiceAccount", name, namespace: "default" }],
    };
    await server.call("POST", `${path}/rolebindings`, { apiVersion, kind: "RoleBinding", metadata, ...binding });
    return commandOf(await accountKubeconfig(server, "default", name, dirname(server.kubeconfig)));
  };
  const matchmaker = await userWith("matchmaker", "gameserverallocations");
  const reader = await userWith("reader", "gameserverallocations/getmatch");
  const ender = await userWith("ender", "gameserverallocations/endmatch");

  const allocating = matchmaker("allocate arena --match-id m-1 --load 5s -o name");
  const loadingBesides = (other?: string): Promise<string> =>
    eventually(async () => {
      const { state, gameServerName } = JSON.parse((await reader("match get m-1 -o json")).out);
      expect([state, gameServerName === other]).toEqual(["Loading", false]);
      return gameServerName;
    });
  const name = await loadingBesides(await loadingBesides());
  await editServer(client, name, {}, LOADED);
  expect(await allocating).toMatchObject({ code: 0, out: `gameservers/${name}` });

  for (const refused of [matchmaker("match get m-1"), matchmaker("match end m-1"), reader("match end m-1")])
    expect(await refused).toMatchObject({ code: 1, err: expect.stringContaining("cannot create resource") });
  expect(await reader("match get typo")).toMatchObject({ code: 1, err: expect.stringContaining("is not running") });
  expect((await ender("match end m-1")).out).toContain("was ended");
  await eventually(async () =>
    expect((await commandOf(server.kubeconfig)(`why ${name}`)).out).toContain(
      "ended by user:system:serviceaccount:default:ender",
    ),
  );
});
