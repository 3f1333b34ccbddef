/** The chart's FlowSchemas and priority levels on a real API server, with real service accounts. */
import { expect, test } from "vitest";
import { Account } from "./rig/account.ts";
import { expectShortageToEnd, openShortage } from "./rig/shortage-case.ts";

const shortage = await openShortage();
const { installation } = shortage;

const GAMESERVERS = "/apis/agones.dev/v1/namespaces/default/gameservers";
const LEASE = "/apis/coordination.k8s.io/v1/namespaces/agones-system/leases/none";
const allocations = (namespace: string): string =>
  `/apis/allocation.agones.dev/v1/namespaces/${namespace}/gameserverallocations`;

/** The names of the FlowSchema and the priority level that the API server chooses. It does so before it authorizes. */
async function classify(account: string, request: string): Promise<string> {
  const [namespace = "", name = ""] = account.split("/");
  const [method = "", path = ""] = request.split(" ");
  using admin = new Account(installation.controlPlane.kubeconfig);
  await admin.request("POST", `/api/v1/namespaces/${namespace}/serviceaccounts`, { metadata: { name } });
  using caller = new Account(await installation.accountKubeconfig(namespace, name));
  const { headers } = await caller.request(method, path);
  const nameOf = async (plural: string, header: string): Promise<string | undefined> => {
    const { body } = await admin.request("GET", `/apis/flowcontrol.apiserver.k8s.io/v1/${plural}`);
    const items: { metadata: { name: string; uid: string } }[] = JSON.parse(body).items;
    return items.find(({ metadata }) => metadata.uid === headers[`x-kubernetes-pf-${header}-uid`])?.metadata.name;
  };
  return `${await nameOf("flowschemas", "flowschema")} in ${await nameOf("prioritylevelconfigurations", "prioritylevel")}`;
}

test.each([
  ["default/matchmaker", `POST ${allocations("default")}`, "stadion-allocations.default in stadion-allocations"],
  ["default/matchmaker", `POST ${allocations("unlisted")}`, "stadion-allocations in stadion-allocations"],
  ["kube-system/matchmaker", `POST ${allocations("default")}`, "stadion-allocations.default in stadion-allocations"],
  ["default/matchmaker", `GET ${GAMESERVERS}`, "service-accounts in workload-low"],
  ["agones-system/agones-controller", `PUT ${LEASE}`, "stadion-leases in leader-election"],
  ["agones-system/agones-controller", `PUT ${GAMESERVERS}/none`, "stadion-updates in workload-high"],
  ["agones-system/agones-allocator", `PUT ${GAMESERVERS}/none`, "stadion-updates in workload-high"],
  ["agones-system/agones-controller", "POST /api/v1/namespaces/default/pods", "stadion-components in workload-high"],
  ["agones-system/agones-allocator", "GET /api/v1/nodes", "stadion-components in workload-high"],
  ["default/agones-sdk", `PATCH ${GAMESERVERS}/none`, "stadion-sdk-writes in stadion-sdk"],
  ["default/own-account", `PATCH ${GAMESERVERS}/none`, "stadion-sdk-writes in stadion-sdk"],
  ["default/agones-sdk", `GET ${GAMESERVERS}`, "stadion-sdk-reads in stadion-sdk"],
  ["agones-system/stadion-node-sdk-server", `PATCH ${GAMESERVERS}/none`, "stadion-sdk-writes in stadion-sdk"],
  ["agones-system/stadion-node-sdk-server", "GET /api/v1/pods", "stadion-sdk-reads in stadion-sdk"],
  ["default/agones-sdk", "POST /api/v1/namespaces/default/events", "service-accounts in workload-low"],
])("%s: %s is %s", async (account, request, expected) => {
  expect(await classify(account, request)).toBe(expected);
});

test("600 waiting callers stop no server, allocation or leader, and no other priority level queues", {
  tags: "full",
  timeout: 120_000,
}, async () => {
  const { fullMs } = await expectShortageToEnd(shortage);
  expect(fullMs).toMatchObject({ "workload-low": 0, "workload-high": 0, "leader-election": 0, "stadion-sdk": 0 });
});
