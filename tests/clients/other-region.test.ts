/**
 * A repeat names another region than its match's, and the lookup of its ID misses the match.
 * @module-tag slow
 */
import { expect, onTestFinished, test } from "vitest";
import { refusal, type ServeMatches } from "#allocation/matches/service.ts";
import { aborted } from "#runtime/runnable.ts";
import { AllocatorClient } from "../../clients/node/src/index.ts";
import { Cluster, MTLS } from "./clusters.ts";
import { countOnlyRunningTime } from "./running-time.ts";

const match = { fleet: "arena", matchId: "m" };
const fail = () => Promise.reject(refusal("ServiceUnavailable", "UNAVAILABLE", "busy"));
const hang: ServeMatches = (_method, _request, { signal }) => aborted(signal).then(fail);

/** The match runs in `eu`. `faults` then respond in place of its match service, one to each call. */
async function repeatInUs(faults: ServeMatches[]) {
  countOnlyRunningTime();
  const [hub, eu, us] = [await Cluster.open(), await Cluster.open("eu-1"), await Cluster.open("us-1")];
  const pending: ServeMatches[] = [];
  const matches: ServeMatches = (...call) => (pending.shift() ?? eu.api.matches)(...call);
  await hub.forwardTo({ eu: new URL(await eu.serve({ tls: MTLS, matches })).host, us });
  const client = new AllocatorClient({ url: await hub.serve() });
  onTestFinished(() => client.close());
  await client.allocate({ ...match, region: "eu" });
  pending.push(...faults);
  const { name } = await client.allocate({ ...match, region: "us" });
  return { name, takenInUs: await us.allocated() };
}

test("a repeat gets its match's server after a lookup that failed twice", async () => {
  expect(await repeatInUs([fail, fail])).toEqual({ name: "eu-1", takenInUs: [] });
});

test("a repeat gets its match's server before the cache shows it", async () => {
  const empty = await Cluster.open();
  expect(await repeatInUs([empty.api.matches])).toEqual({ name: "eu-1", takenInUs: [] });
});

test.for(Object.entries({ fail, hang }))("players go to the other region if all lookups %s", async ([, fault]) => {
  expect(await repeatInUs(Array(20).fill(fault))).toEqual({ name: "us-1", takenInUs: ["us-1"] });
});
