import { expect, test, vi } from "vitest";
import { notFound, statusError } from "#api/meta/status.ts";
import { silentLogger } from "#runtime/logger.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { retryApiCall } from "./api-failure.ts";
import { TransportError } from "./transport/transport.ts";

test.each([
  ["Missing RBAC permission", statusError("Forbidden", "cannot list nodes")],
  ["rejected the credentials", statusError("Unauthorized", "Unauthorized")],
  ["unreachable", new TransportError("connect ECONNREFUSED")],
])("retryApiCall logs a warning containing %j and retries", async (cause, error) => {
  const [clock, warn] = [new FakeClock(), vi.fn()];
  const call = vi.fn().mockRejectedValueOnce(error).mockResolvedValue("done");
  const result = retryApiCall(call, { clock, log: { ...silentLogger, warn }, signal: new AbortController().signal });
  await clock.advance(500);
  expect(await result).toBe("done");
  expect(warn).toHaveBeenCalledExactlyOnceWith({ error }, expect.stringContaining(cause));
});

test.each([
  ["for a NotFound error", notFound("", "nodes", "a"), new AbortController().signal],
  ["when its signal is aborted", new TransportError("refused"), AbortSignal.abort()],
])("retryApiCall rethrows without retrying %s", async (_name, error, signal) => {
  const options = { clock: new FakeClock(), log: silentLogger, signal };
  await expect(retryApiCall(() => Promise.reject(error), options)).rejects.toBe(error);
});
