import { expect, test, vi } from "vitest";
import { FakeEventRecorder } from "#kube/testing/fake-event-recorder.ts";
import { podOf } from "#local-kube/node/testing/worker-harness.ts";
import { withRequestedPorts } from "./requested-sdk-ports.ts";

test.each([
  [9357, "", {}],
  [9000, "", { grpcPort: 9000 }],
  [9357, "true", { grpcPort: 9357, httpPort: 9358 }],
])(
  "--grpc-port=%i with the default-sdk-ports annotation %j sets preferredPorts to %j",
  async (port, value, expected) => {
    const start = vi.fn().mockResolvedValue({ environment: {} });
    const pod = { ...podOf({}), metadata: { annotations: { "stadion.dev/default-sdk-ports": value } } };
    const args = [`--grpc-port=${port}`, "--http-port=9358"];
    await withRequestedPorts(
      start,
      new FakeEventRecorder(),
    )({ pod, args, environment: {}, saved: undefined, allSaved: () => [], save: async () => {} });
    expect(start.mock.lastCall?.[0].preferredPorts).toEqual(expected);
  },
);
