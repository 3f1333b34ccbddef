/**
 * A program that adds simulated nodes to a local cluster, until it is ended. Its arguments are the data folder and their number.
 * Each game calls Ready at once, unless the tag of its image is `crash`.
 */
import { NODES } from "#api/core/resources.ts";
import { connect } from "#local/connection.ts";
import { createSimulatedNode, type SimulatedNode } from "#local-kube/node/testing/simulated-node.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { silentLogger as log } from "#runtime/logger.ts";
import { runGroups } from "#runtime/runnable.ts";
import { askForState } from "#tests/controller-harness/changes.ts";

const [dataDir = "", count] = process.argv.slice(2);
const { client } = connect(dataDir, clock);
const nodes: SimulatedNode[] = [];
for (let index = 0; index < Number(count); index++) {
  const nodeName = `node-${index}`;
  const metadata = { name: nodeName, labels: { simulated: "true" } };
  await client.create(NODES, { apiVersion: "v1", kind: "Node", metadata });
  const node: SimulatedNode = createSimulatedNode({
    ...{ client, nodeName, clock, log },
    addresses: [{ type: "InternalIP", address: `127.0.1.${index + 1}` }],
    capacity: { cpu: "1000", memory: "1Ti", pods: "110" },
    onRun: ({ metadata: { name = "" } }, { name: container, image }) => {
      if (container !== "game") return;
      if (image?.endsWith(":crash")) clock.after(50, () => node.crash(`default/${name}`));
      else void askForState(client, name, "RequestReady");
    },
  });
  nodes.push(node);
}
await runGroups([nodes], new AbortController().signal, log);
