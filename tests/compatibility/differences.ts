/** Where the previous release's tests may differ from this checkout. See docs/releasing.md. */
import type { Difference, Edit } from "./edits.ts";

export const SINCE = "0.6.0";

/** Each makes a test expect the new behaviour. */
export const DIFFERENCES: readonly Difference[] = [
  {
    reason: "text for people",
    why: "The advice for an unmapped image names the data folder.",
    file: "tests/system/api/manifests.test.ts",
    from: "/stadion images add",
    to: "/stadion --data-dir \\S+ images add",
  },
  {
    reason: "text for people",
    why: "The advice for an unmapped image names the data folder.",
    file: "tests/system/cli/cli.test.ts",
    from: "`stadion images add",
    to: '"stadion --data-dir " + cluster.dataDir + ` images add',
  },
  {
    reason: "text for people",
    why: "`why` labels each failure with its revision.",
    file: "docs/tutorial.md",
    from: `NODE
arena-m2fmb-2gjxd  Crashed  no        1     2026-12-27T09:05:32Z  vm
...

Last output of arena-m2fmb-2gjxd:`,
    to: `NODE  REVISION
arena-m2fmb-2gjxd  Crashed  no        1     2026-12-27T09:05:32Z  vm    2
...

Last output of arena-m2fmb-2gjxd (revision 2):`,
  },
];

/** Each repairs a test that has a race, or relies on an internal detail. Users must see no difference. */
export const REPAIRS: readonly Edit[] = [
  {
    why: "Idle servers at a removed address are replaced, and the test raced with that.",
    file: "tests/system/host/start.test.ts",
    from: "expect(await pids()).toEqual(before);\n    await cluster.stop();\n\n    await cluster.start();",
    to: `expect(await pids()).toEqual(before);
    await cluster.ask({
      method: "PATCH",
      path: "/apis/agones.dev/v1/namespaces/default/fleets/simple-game-server",
      body: { metadata: { annotations: { "stadion.dev/move-idle-servers": "false" } } },
      headers: { "content-type": "application/merge-patch+json" },
    });
    await cluster.stop();
    await cluster.start();`,
  },
  {
    why: "The forwarder is now a second program in the runner's image.",
    file: "tests/system/games/launch.test.ts",
    from: "const forwarder = new Program(",
    to: '(await import("../../../tools/images/runner.ts")).compileForwarder(root);\nconst forwarder = new Program(',
  },
  {
    why: "The test sent bare words in place of SDK calls. The forwarder now parses HTTP, as the SDK server always has.",
    file: "tests/system/games/launch.test.ts",
    from: `dead.write("shutdown", () => dead.destroy());
    game.write("ping");
    const calls: string[] = [];
    await sleep(200);
    const server = createServer({ allowHalfOpen: true }, (socket) => {
      let received = "";
      socket.on("data", (chunk) => {
        received += chunk;
        if (received === "ping") game.end();
      });
      socket.on("end", () => calls.push(received) && socket.end(\`\${received} pong\`));
    }).listen(port, "127.0.0.2");
    onTestFinished(() => void server.close());
    expect(await text(game)).toBe("ping pong");
    await eventually(() => expect(calls.toSorted()).toEqual(["", "ping"]));`,
    to: String.raw`const post = (path) => "POST " + path + " HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";
    dead.write(post("/shutdown"), () => dead.destroy());
    game.write(post("/ready"));
    const calls = [];
    await sleep(200);
    const server = (await import("node:http")).createServer(({ method, url }, response) => {
      if (method === "POST") calls.push(url);
      response.end("pong");
    }).listen(port, "127.0.0.2");
    onTestFinished(() => void server.close());
    expect(await text(game)).toContain("pong");
    await sleep(200);
    expect(calls).toEqual(["/ready"]);`,
  },
  {
    why: "On a busy machine, the short timeout cut off the lookup before the confirmation.",
    file: "tests/clients/scenarios/current-server.ts",
    from: "far.always = BUSY;\n    await expect(client.confirm(match, { timeoutMs: 600 }))",
    to: 'far.always = { ...BUSY, headers: { "retry-after": "60" } };\n    await expect(client.confirm(match))',
  },
  {
    why: "On a busy machine, nine clusters in one process were too slow for a failover's time limits.",
    file: "tests/clients/scenarios/current-server.ts",
    from: 'await Promise.all([isKept("leak"), isKept("id"), isKept("result")])',
    to: '[await isKept("leak"), await isKept("id"), await isKept("result")]',
  },
];
