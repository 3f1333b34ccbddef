import * as fc from "fast-check";
import { expect, test } from "vitest";
import { SECRETS } from "#api/core/resources.ts";
import { statusError } from "#api/meta/status.ts";
import type { Reader } from "#kube/client.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { cachedList } from "./cached-list.ts";

/** The state of the API server at one read, which follows the last after `afterMs`. */
const read = fc.record({
  afterMs: fc.constantFrom(0, 999, 1000, 60_000),
  api: fc.constantFrom("up", "ServiceUnavailable", "Forbidden"),
  stored: fc.constantFrom<readonly string[]>([], ["old"], ["new"]),
});

test("a read gives the API server's latest response, which is over a second old only during an outage", async () => {
  await fc.assert(
    fc.property(fc.array(read, { minLength: 5 }), async (reads) => {
      const clock = new FakeClock();
      let respond: () => readonly string[];
      const client = { list: async () => ({ items: respond() }) } as unknown as Reader;
      const list = cachedList(client, SECRETS, clock);
      let latest: readonly string[] = [];
      let askedAt = -Infinity;
      for (const { afterMs, api, stored } of reads) {
        await clock.advance(afterMs);
        let failure: Error | undefined;
        respond = () => {
          askedAt = clock.monotonic();
          if (api !== "up") failure = statusError(api, "");
          if (failure) throw failure;
          latest = stored;
          return stored;
        };
        const result = await list("default").catch((error: unknown) => error);
        const canFallBack = api === "ServiceUnavailable" && latest.length > 0;
        expect(result).toEqual(failure && !canFallBack ? failure : latest);
        expect(clock.monotonic() - askedAt).toBeLessThan(1000);
      }
    }),
  );
});
