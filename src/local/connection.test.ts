import { mkdtempSync, rmSync, unlinkSync, writeFileSync } from "node:fs";
import { createServer as createHttpServer } from "node:http";
import { createServer, type Server } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { TransportError } from "#kube/transport/transport.ts";
import { systemClock } from "#runtime/clock.ts";
import { FakeClock } from "#runtime/testing/fake-clock.ts";
import { AnswerLost, apiSocket, connect, supervisorSocket, unusable } from "./connection.ts";

const listening = (server: Server, path: string): Promise<void> => {
  onTestFinished(() => new Promise((done) => void server.close(() => done())));
  return new Promise((done) => void server.listen(path, done));
};

/** A data folder whose control plane was killed, with or without a running supervisor. */
async function folderOf({ supervised }: { readonly supervised: boolean }): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), "stadion-connection-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(apiSocket(folder), "");
  if (supervised)
    await listening(
      createServer((socket) => void socket.end()),
      supervisorSocket(folder),
    );
  return folder;
}

const version = { method: "GET", path: "/version" } as const;

test("a request waits for a restarting control plane", async () => {
  const folder = await folderOf({ supervised: true });
  const { transport, close } = connect(folder, systemClock);
  onTestFinished(close);
  const answer = transport.exchange(version);
  let isSettled = false;
  void answer.finally(() => (isSettled = true));
  await systemClock.sleep(200);
  expect(isSettled).toBe(false);

  unlinkSync(apiSocket(folder));
  await listening(
    createHttpServer((_, response) => void response.end('{"major":"1"}')),
    apiSocket(folder),
  );
  expect(await answer).toEqual({ major: "1" });
});

test("a request waits at most 10 s", async () => {
  const folder = await folderOf({ supervised: true });
  const clock = new FakeClock();
  const { transport, close } = connect(folder, clock);
  onTestFinished(close);
  let failed: unknown;
  const answer = transport.exchange(version).catch((error: unknown) => {
    failed = error;
  });
  await clock.advance(9_000);
  expect(failed).toBeUndefined();
  await clock.advance(2_000);
  await answer;
  expect(failed).toBeInstanceOf(TransportError);
});

test("a request fails immediately without a supervisor", async () => {
  const { transport, close } = connect(await folderOf({ supervised: false }), new FakeClock());
  onTestFinished(close);
  await expect(transport.exchange(version)).rejects.toBeInstanceOf(TransportError);
});

test("a read is retried when its connection breaks, and a write reports an unknown outcome", async () => {
  const folder = await folderOf({ supervised: true });
  unlinkSync(apiSocket(folder));
  const asked: string[] = [];
  await listening(
    createHttpServer((request, response) => {
      asked.push(request.method ?? "");
      if (asked.length === 1 || request.method === "POST") request.socket.destroy();
      else response.end('{"major":"1"}');
    }),
    apiSocket(folder),
  );
  const { transport, close } = connect(folder, systemClock);
  onTestFinished(close);
  expect(await transport.exchange(version)).toEqual({ major: "1" });
  await expect(transport.exchange({ ...version, method: "POST" })).rejects.toBeInstanceOf(AnswerLost);
  expect(asked).toEqual(["GET", "GET", "POST"]);
});

test("a broken connection is not retried without a supervisor", async () => {
  const folder = await folderOf({ supervised: false });
  unlinkSync(apiSocket(folder));
  await listening(
    createHttpServer((request) => void request.socket.destroy()),
    apiSocket(folder),
  );
  const { transport, close } = connect(folder, new FakeClock());
  onTestFinished(close);
  await expect(transport.exchange(version)).rejects.toBeInstanceOf(TransportError);
});

test("distinguishes a missing folder or cluster from another user's folder and from a path that is not a folder", () => {
  const errorOf = (folder: string) => {
    try {
      connect(folder, new FakeClock());
      return undefined;
    } catch (error) {
      return error;
    }
  };
  const folder = mkdtempSync(join(tmpdir(), "stadion-connection-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, "file");
  writeFileSync(file, "");
  for (const empty of [folder, join(folder, "none")])
    expect(errorOf(empty)).toMatchObject({
      code: "NotRunning",
      message: expect.stringContaining(`no cluster is running in ${empty}: start one`),
    });
  for (const none of [file, join(file, "deeper")])
    expect(errorOf(none)).toMatchObject({ code: "Usage", message: `${none} is not a folder` });
});

test("reports permission denied, not a missing cluster, for a folder that the user cannot read", () => {
  // Tests may run as root, which ignores permissions.
  for (const code of ["EACCES", "EPERM"]) {
    const cause = Object.assign(new Error(`${code}: no`), { code });
    expect(unusable("/data", cause)).toMatchObject({
      code: "Usage",
      cause,
      message: expect.stringContaining(
        "permission denied for /data: only the user who started the cluster can use it. Run the command as that user",
      ),
    });
  }
});

test("names the user to run the command as, even if a folder above hides the data folder", { tags: "linux" }, () => {
  const getuid = vi.spyOn(process, "getuid").mockReturnValue(12345);
  onTestFinished(() => getuid.mockRestore());
  const cause = Object.assign(new Error("no"), { code: "EACCES" });
  expect(unusable("/etc/hidden/data", cause).message).toContain('"sudo -u root"');
});
