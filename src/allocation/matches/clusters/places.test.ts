/** Which clusters a call goes to, and how it reaches one. Time is virtual. */
import { Code, ConnectError, createRouterTransport } from "@connectrpc/connect";
import { describe, expect, test } from "vitest";
import { SECRETS } from "#api/core/resources.ts";
import { GAMESERVERALLOCATIONPOLICIES } from "#api/multicluster/gameserverallocationpolicy.ts";
import { ErrorInfoSchema } from "#proto/gen/google/rpc/error_details_pb.ts";
import { MatchService } from "#proto/gen/stadion/matches/v1/matches_pb.ts";
import { openFakeClusters, policyOf } from "#tests/controller-harness/fake-clusters.ts";
import { matchCaller } from "#tests/controller-harness/matches.ts";
import { toDetails } from "../../protocol/details.ts";
import type { ServeMatches } from "../service.ts";
import { findPlaces, type Place } from "./places.ts";
import { Unsupported } from "./remote.ts";

const UNAVAILABLE = new ConnectError("no upstream", Code.Unavailable);
const withReason = (reason: string): ConnectError => {
  const error = new ConnectError("refused", Code.FailedPrecondition);
  error.details = toDetails({ errorInfo: { reason } as never }).map(({ value }) => ({
    type: ErrorInfoSchema.typeName,
    value,
  }));
  return error;
};

/** Each policy is given by its name and the fields of its connection. */
async function open(policies: Record<string, { namespace?: string; allocationEndpoints?: string[] }>) {
  const { world, clock, client, endpoint, monitor } = await openFakeClusters([]);
  /** The endpoints that were called, and the errors for the next calls. */
  const [called, errors] = [[] as string[], [] as ConnectError[]];
  const timeouts: (string | null)[] = [];
  for (const [name, connection] of Object.entries(policies)) {
    const { spec, ...policy } = policyOf(name, 1);
    const connectionInfo = { namespace: "default", ...spec?.connectionInfo, ...connection };
    await client.create(GAMESERVERALLOCATIONPOLICIES, { ...policy, spec: { priority: 1, weight: 1n, connectionInfo } });
    for (const address of connectionInfo.allocationEndpoints ?? []) {
      const transport = createRouterTransport(({ rpc }) =>
        rpc(MatchService.method.endMatch, (_, { requestHeader }) => {
          called.push(address);
          timeouts.push(requestHeader.get("grpc-timeout"));
          if (errors.length > 0) throw errors.shift();
          return { result: "Ended" };
        }),
      );
      Object.assign(endpoint(address), { transport });
    }
  }
  await world.settle();
  const placesOf = (region = "", namespaces?: string[]) =>
    findPlaces(() => Promise.reject(), monitor)({ namespace: "default", region }, { caller: { namespaces } });
  const far = async () => ((await placesOf("far"))[0] as Place).serve;
  const end = async (serve?: ServeMatches) =>
    world.until(matchCaller(serve ?? (await far()), clock)("endMatch", { matchId: "m" }, { timeoutMs: 2000 }));
  return { clock, client, endpoint, called, errors, timeouts, placesOf, far, end };
}

describe("the places of a namespace", () => {
  const described = (places: Place[]) =>
    places.map(({ cluster, namespace, region }) => `${cluster} ${namespace} ${region}`);

  test("begin with this cluster, under its policy's region, and have each namespace of a cluster once", async () => {
    const { placesOf } = await open({
      far: {},
      "far-again": { allocationEndpoints: ["far:443"] },
      "far-games": { allocationEndpoints: ["far"], namespace: "games" },
      local: {},
    });
    expect(described(await placesOf())).toEqual([
      "local default local",
      "far default far",
      "far-games games far-games",
    ]);
    expect(described(await placesOf("far-again"))).toEqual(["far-again default far-again"]);
  });

  test("are only those in the caller's namespaces", async () => {
    const { placesOf } = await open({ far: { namespace: "games" }, local: { namespace: "staging" } });
    expect(described(await placesOf("", ["default"]))).toEqual(["local default "]);
    expect(described(await placesOf("", ["default", "staging"]))).toEqual(["local staging local", "local default "]);
    await expect(placesOf("far", ["default"])).rejects.toThrow('leads to the region "far"');
  });

  test("know the source that their allocations have, so that a mark finds its cluster", async () => {
    const { placesOf } = await open({ far: { allocationEndpoints: ["one", "two:8443"] } });
    expect((await placesOf()).map(({ sources }) => sources)).toEqual([["local"], ["one:443", "two:8443"]]);
  });
});

describe("a call to another cluster", () => {
  const TWO = { far: { allocationEndpoints: ["one", "two"] } };

  test.each([
    ["its only endpoint twice", { far: {} }, ["far", "far"]],
    ["each of its endpoints once", TWO, ["one", "two"]],
  ])("tries %s", async (_, policies, expected) => {
    const { end, errors, called } = await open(policies);
    errors.push(UNAVAILABLE);
    expect([await end(), called.splice(0)]).toMatchObject([{ result: "Ended" }, expected]);
    errors.push(UNAVAILABLE, UNAVAILABLE, UNAVAILABLE);
    await expect(end()).rejects.toThrow('UNAVAILABLE: cluster "far" is unavailable: no upstream');
    expect(called).toEqual(expected);
  });

  test("leaves half of its time for the second endpoint, and tells that how much is left", async () => {
    const { end, endpoint, called, timeouts } = await open(TWO);
    endpoint("one").behavior = "silent";
    await end();
    expect([called, timeouts]).toEqual([["two"], ["1000m"]]);
  });

  test.each<readonly [string, ConnectError]>([
    ...["MATCH_NOT_FOUND", "SERVER_ENDED", "SERVER_SHARED", "INVALID_REQUEST"].map(
      (reason) => [reason, withReason(reason)] as const,
    ),
    ["BAD_POLICY", new ConnectError("no permission", Code.PermissionDenied)],
    ["BAD_POLICY", new ConnectError("no certificate", Code.Unauthenticated)],
    ["BAD_POLICY", new ConnectError("no such method", Code.Unimplemented)],
  ])("fails with %s, and is not repeated: %s", async (reason, error) => {
    const { end, errors, called } = await open(TWO);
    errors.push(error);
    await expect(end()).rejects.toThrow(new RegExp(`^${reason}`));
    expect(called).toEqual(["one"]);
  });

  test.each([withReason("OVERLOADED"), withReason("UNKNOWN_REGION"), new ConnectError("no route", Code.NotFound)])(
    "takes any other error for an outage, and never for a missing match (%#)",
    async (error) => {
      const { end, errors } = await open(TWO);
      errors.push(error, error);
      await expect(end()).rejects.toThrow(/^UNAVAILABLE/);
    },
  );

  test.each([
    [Code.Unimplemented, true],
    [Code.PermissionDenied, false],
  ])("tells a cluster without the service from one that refuses it (code %i)", async (code, isUnsupported) => {
    const { end, errors, far } = await open(TWO);
    const serve = await far();
    let thrown: unknown;
    errors.push(new ConnectError("refused", code));
    await end(((...call) =>
      serve(...call).catch((error: unknown) => {
        thrown = error;
      })) as ServeMatches);
    expect(thrown instanceof Unsupported).toBe(isUnsupported);
  });

  test("whose Secret is missing counts as an outage", async () => {
    const { end, client, clock } = await open({});
    await client.delete(SECRETS, "default", "client");
    await client.create(GAMESERVERALLOCATIONPOLICIES, policyOf("far", 1));
    await clock.advance(0);
    await expect(end()).rejects.toThrow(/^UNAVAILABLE: cluster "far"/);
  });
});
