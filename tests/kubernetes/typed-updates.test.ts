/** Updates through Agones' types, on a real API server. */
import { afterAll, expect } from "vitest";
import { FLEETS } from "#api/agones/resources.ts";
import type { JsonObject } from "#api/meta/json.ts";
import { annotated, throughGoTypes } from "#extensions/testing/agones-types.ts";
import { testTypedUpdates } from "#extensions/testing/typed-update-suite.ts";
import { kubeconfigAccess } from "#kube/config/kubeconfig.ts";
import { httpsTransport } from "#kube/transport/transport-https.ts";
import { systemClock as clock } from "#runtime/clock.ts";
import { agree, inNamespaceOfBoth, kubeconfigs } from "./agreement/agree.ts";
import { AGONES, fleet } from "./agreement/objects.ts";

const { namespace } = await inNamespaceOfBoth();
const transport = httpsTransport(await kubeconfigAccess(kubeconfigs().kubernetes, { clock }));
afterAll(() => transport.close());

testTypedUpdates({ transport, namespace });

agree("a typed update gets a warning that names the kept fields", async (api) => {
  const { body } = await api.create(fleet({ paused: true, minReadySeconds: 3 }));
  const typed = annotated(throughGoTypes(FLEETS.decode(body as JsonObject)));
  const { warnings } = await api.call("PUT", `${AGONES}/fleets/duel`, typed as unknown as JsonObject);
  expect(warnings).toContainEqual(expect.stringContaining("spec.paused, spec.minReadySeconds"));
});
