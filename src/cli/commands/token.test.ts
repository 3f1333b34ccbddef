import { expect, test } from "vitest";
import { ALLOCATORTOKENS } from "#api/allocation/token.ts";
import { tokenHash } from "#net/http/bearer-token.ts";
import { openCommandLine } from "#tests/cli-harness/command-line.ts";

test("create prints only the token and stores its hash, and list and revoke find it", async () => {
  const { client, run } = await openCommandLine();
  const { code, out, err } = await run("token create lobby -n red,blue --namespace red --expires 2d");
  const token = out.trim();
  expect([code, token, err]).toEqual([
    0,
    expect.stringMatching(/^stadion_[0-9a-f]{64}$/),
    expect.stringContaining("--allocator-tokens"),
  ]);
  const { spec } = await client.get(ALLOCATORTOKENS, "", "lobby");
  expect(spec).toEqual({ sha256: tokenHash(token), namespaces: ["red", "blue"], expiresAt: expect.any(String) });
  expect((Date.parse(spec.expiresAt ?? "") - Date.now()) / 86_400_000).toBeCloseTo(2);
  expect(await run("token create lobby -n red")).toMatchObject({
    code: 1,
    out: "",
    err: expect.stringContaining("exists"),
  });

  await run("token create old -n red");
  await client.patch(ALLOCATORTOKENS, "", "old", {
    type: "merge",
    patch: { spec: { expiresAt: "2020-01-01T00:00:00Z" } },
  });
  expect((await run("token list")).out).toMatch(/lobby +red,blue .*Z\nold +red .* 2020-01-01T00:00:00Z \(expired\)/);
  expect(JSON.parse((await run("token list -o json")).out).items).toMatchObject([
    { name: "lobby", namespaces: ["red", "blue"], expired: false },
    { name: "old", expired: true },
  ]);

  expect((await run("token revoke old")).out).toContain("token old revoked");
  expect((await run(`token revoke ${token}`)).out).toContain("token lobby revoked");
  const again = await run(`token revoke ${token}`);
  expect([again.code, again.err.includes(token)]).toEqual([1, false]);
  expect((await run("token list")).err).toContain("No tokens found.");
});

test("copy gives another cluster the hash and permissions, and never replaces a different token", async () => {
  const [eu, us] = [await openCommandLine(), await openCommandLine()];
  const copy = (name: string) => eu.run(`token copy ${name} --to-data-dir ${us.dataDir}`);
  const token = (await eu.run("token create backend -n red --allow read,end --expires 2d")).out;
  expect(await copy("backend")).toMatchObject({
    code: 0,
    out: "token backend copied",
    err: expect.stringContaining("--allocator-tokens"),
  });
  const { spec } = await us.client.get(ALLOCATORTOKENS, "", "backend");
  expect(spec).toEqual({
    sha256: tokenHash(token),
    namespaces: ["red"],
    permissions: ["read", "end"],
    expiresAt: expect.any(String),
  });

  await eu.client.patch(ALLOCATORTOKENS, "", "backend", { type: "merge", patch: { spec: { permissions: ["read"] } } });
  expect((await copy("backend")).out).toBe("token backend updated");
  expect((await us.run("token list")).out).toMatch(/ allocate,read /);

  for (const { run } of [eu, us]) await run("token create lobby -n red");
  expect(await copy("lobby")).toMatchObject({ code: 1, err: expect.stringContaining("a different token") });
  expect(await copy("typo")).toMatchObject({ code: 1, err: expect.stringContaining("no token is named") });
  expect(await eu.run("token copy backend")).toMatchObject({ code: 2, err: expect.stringContaining("--to-context") });
});

test.each([
  ["lobby -n red --allow write", "must be read or end"],
  ["lobby", "--namespace"],
  ["Lobby -n red", "lowercase letters"],
  ["lobby -n *", "lowercase letters"],
  ["lobby -n red --expires 0", "positive duration"],
  ["lobby -n red --expires soon", "positive duration"],
])("token create %s is a usage error", async (words, message) => {
  const { client, run } = await openCommandLine();
  expect(await run(`token create ${words}`)).toMatchObject({ code: 2, err: expect.stringContaining(message) });
  expect((await client.list(ALLOCATORTOKENS)).items).toEqual([]);
});
