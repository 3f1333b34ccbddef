/** @module-tag extra */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { afterAll, expect, onTestFinished, test, vi } from "vitest";
import { fleetManifest, startCommand } from "#tests/cli-harness/command-line.ts";
import { hasChromium, startChromium } from "#tests/process-harness/chromium.ts";

const folder = mkdtempSync(join(tmpdir(), "stadion-simulate-"));
afterAll(() => rmSync(folder, { recursive: true }));

function file(name: string, ...contents: unknown[]) {
  const texts = contents.map((content) => (typeof content === "string" ? content : JSON.stringify(content)));
  writeFileSync(join(folder, name), texts.join("\n---\n"));
  return join(folder, name);
}

const autoscaler = (policy: object, name = "arena") => ({
  apiVersion: "autoscaling.agones.dev/v1",
  kind: "FleetAutoscaler",
  metadata: { name },
  spec: { fleetName: "arena", policy },
});
const buffer = (bufferSize: number) => ({ type: "Buffer", buffer: { bufferSize, maxReplicas: 100_000 } });
const small = file("small.yaml", autoscaler(buffer(1)));
const large = file("large.yaml", autoscaler(buffer(60)));
const demand = file("demand.csv", "Time,Players\n2024-03-14 00:00,1000\n2024-03-14 01:00,1000\n2024-03-14 02:00,1000");

const simulate = (...words: string[]) => startCommand(["simulate", ...words]).ended;
async function report(...words: string[]) {
  const { code, out, err } = await simulate(...words, "-o", "json");
  expect(code, err).toBe(0);
  return JSON.parse(out);
}

test("gives every autoscaler the same requests, and the same result as when it runs alone", {
  tags: "main",
}, async () => {
  const { results } = await report("-f", small, "-f", large, "--trace", demand);
  expect(results).toMatchObject([
    { file: small, name: "arena", hours: expect.closeTo(2) },
    { file: large, requests: results[0].requests, missPercent: 0 },
  ]);
  // 100 matches at a time, of 15 minutes each, for two hours.
  expect(Math.abs(results[0].requests - 800)).toBeLessThan(100);
  expect(results[0].missPercent).toBeGreaterThan(20);
  expect(results[1].idleServerHours).toBeGreaterThan(100);
  expect((await report("-f", large, "--trace", demand)).results).toEqual([results[1]]);
});

test("the table states the trace and the settings, and has a column for each autoscaler", {
  tags: "main",
}, async () => {
  const both = file("both.yaml", autoscaler(buffer(1), "one"), autoscaler(buffer(2), "two"));
  const flags = "--players-per-match 4 --match-length 1h --wait 20s --burstiness 2.5 --seed 7";
  const { out } = await simulate("-f", both, "-f", large, "--trace", demand, ...flags.split(" "));
  expect(out).toContain('"Players" read as concurrent players');
  expect(out).toContain(flags);
  expect(out).toContain("--server-start 30s --servers-per-node 16 --node-start 2m");
  expect(out).toMatch(/^ +both\.yaml: one +both\.yaml: two +large\.yaml$/m);
  expect(out).toMatch(/^Wait max +[\d.]+s +[\d.]+s +0s$/m);
});

test("warns when the fleet's maximum may be the cause of misses", async () => {
  const capped = file("capped.yaml", autoscaler({ type: "Buffer", buffer: { bufferSize: 5, maxReplicas: 50 } }));
  const { warnings } = await report("-f", capped, "-f", small, "--trace", demand);
  expect(warnings).toEqual([expect.stringContaining("capped.yaml reached its maxReplicas of 50")]);
});

const adaptive = (adaptiveBuffer: object, maxReplicas = 100_000) => {
  const { spec, ...rest } = autoscaler({ type: "Buffer", buffer: { bufferSize: 1, maxReplicas } });
  return file("adaptive.yaml", { ...rest, spec: { ...spec, behavior: { adaptiveBuffer } } });
};

test.each([
  [{}, 50, "2m", /targetMissPercent of 1\. Likely cause: it reached its maxReplicas of 50$/],
  [{ maxBufferSize: 2 }, undefined, "0", /Likely cause: it reached its adaptiveBuffer.maxBufferSize of 2$/],
  [{ targetMissPercent: 0.1 }, undefined, "1h", /targetMissPercent of 0.1\. Likely cause: .*--node-start 0\)$/],
])("names the likely cause when the adaptive buffer %j misses its target", async (options, max, nodeStart, cause) => {
  const rising = file("rising.csv", "Time,Players\n2024-03-14 00:00,1000\n2024-03-14 02:00,4000");
  const { warnings } = await report("-f", adaptive(options, max), "--trace", rising, "--node-start", nodeStart);
  expect(warnings).toEqual([expect.stringMatching(cause)]);
});

test("does not warn about targetMissPercent when only a few requests missed", { tags: "main" }, async () => {
  const strict = adaptive({ targetMissPercent: 0.001, maxBufferSize: 2 });
  const brief = file("brief.csv", "Time,Players\n2024-03-14 00:00,1000\n2024-03-14 00:02,1000");
  const { results, warnings } = await report("-f", strict, "--trace", brief);
  expect(results[0].missed).toBeGreaterThan(0);
  expect(warnings).toEqual([]);
});

test("--unit servers counts each server as a match, is suggested for a column of server counts, and is refused with a List policy", async () => {
  const column = 'agones_gameservers_count{fleet_name="multiplayer"}';
  const text = readFileSync(demand, "utf8").replaceAll(",1000", ",100");
  const servers = file("servers.csv", text.replace("Players", `"${column.replaceAll('"', '""')}"`));
  const words = ["-f", large, "--trace", servers];
  expect((await simulate(...words)).err).toContain("--unit servers for servers in use");
  const [{ requests, serverHours }] = (await report("-f", large, "--trace", demand)).results;
  expect(await report(...words, "--unit", "servers")).toMatchObject({
    trace: { unit: "servers" },
    results: [{ requests, serverHours: expect.closeTo(serverHours) }],
  });
  const slots = file("slots.yaml", autoscaler({ type: "List", list: { key: "p", bufferSize: 4, maxCapacity: 9 } }));
  expect((await simulate(...words, "-f", slots, "--unit", "servers")).err).toContain("slots.yaml: a Counter or List");
});

test("simulates only the intervals that a trace of allocation counts covers, and skips its gaps", async () => {
  const rows = [0, 1, 2, 3, 6, 10, 11, 12].map((hour) => `2024-03-14 ${hour}:00,500`);
  const { trace, results } = await report(
    "-f",
    large,
    "--trace",
    file("counts.csv", `Time,Allocations\n${rows.join("\n")}`),
  );
  expect(trace).toMatchObject({ gaps: 2, hours: 8 });
  expect(results[0].hours).toBeCloseTo(8);
  expect(Math.abs(results[0].requests - 4000)).toBeLessThan(250);
});

test("a Counter policy takes its capacity from a Fleet in any of the files", async () => {
  const policy = autoscaler({ type: "Counter", counter: { key: "rooms", bufferSize: 40, maxCapacity: 1000 } });
  const fleet = fleetManifest("arena", 1);
  fleet.spec.template.spec = { ...fleet.spec.template.spec, counters: { rooms: { capacity: 20 } } } as never;
  const alone = file("counter.yaml", policy);
  expect(await simulate("-f", alone, "--trace", demand)).toMatchObject({
    code: 1,
    err: expect.stringMatching(/counter\.yaml: .*Fleet arena/),
  });
  const together = await report("-f", file("together.yaml", fleet, policy), "--trace", demand);
  const apart = await report("-f", alone, "-f", file("fleet.yaml", fleet), "--trace", demand);
  expect(together.results[0].peakServers).toBeLessThan(15);
  expect(apart.results).toEqual([{ ...together.results[0], file: alone }]);
});

test("a Schedule policy is evaluated at the trace's dates, even if its period is in the past", async () => {
  const schedule = { between: { start: "2024-03-13T00:00:00Z", end: "2024-03-15T00:00:00Z" }, policy: buffer(60) };
  const chain = [
    { id: "event", type: "Schedule", schedule },
    { id: "usual", ...buffer(1) },
  ];
  const { results } = await report("-f", file("chain.yaml", autoscaler({ type: "Chain", chain })), "--trace", demand);
  expect(results[0].missed).toBe(0);
});

test.each([
  [autoscaler({ type: "Webhook", webhook: { url: "http://127.0.0.1:1/" } }), "a Webhook policy cannot be simulated"],
  [autoscaler({ type: "Buffer", buffer: { bufferSize: 5, maxReplicas: 2 } }), "spec.policy.buffer.maxReplicas"],
  [autoscaler({ type: "Buffer", buffer: { bufferSize: 5, maxReplicas: "ten" } }), "spec.policy.buffer.maxReplicas"],
  [autoscaler({ ...buffer(1), bufer: {} }), "unknown fields: spec.policy.bufer"],
  [{ ...autoscaler(buffer(1)), spec: undefined }, "spec.fleetName"],
  [{ ...autoscaler(buffer(1)), apiVersion: "v1" }, "must be autoscaling.agones.dev/v1"],
  [fleetManifest("arena", 1), "no FleetAutoscaler"],
])("refuses the manifest %j", async (manifest, message) => {
  const { code, out, err } = await simulate("-f", file("bad.yaml", manifest), "--trace", demand);
  expect({ code, out }).toEqual({ code: 1, out: "" });
  expect(err).toContain("bad.yaml");
  expect(err).toContain(message);
});

test("too much demand is blamed on the trace's line", { tags: "main" }, async () => {
  const trace = file("spike.csv", "Time,Players\n2024-03-14 00:00:00,99000000\n2024-03-14 00:00:01,99000000");
  const { code, err } = await simulate("-f", small, "--trace", trace);
  expect({ code, err }).toEqual({ code: 1, err: expect.stringContaining(`${trace}: line 2: the demand is 11000`) });
});

test.each([
  [["--match-length", "0"], "from 1s to 24h"],
  [["--burstiness", "0.5"], "a number from 1 to 1000"],
  [["--time-zone", "Berlin"], "IANA"],
  [["--from", "3/1/2024"], "such as 2024-03-01"],
  [["--trace", join(folder, "absent.csv")], "no such file"],
  [["--chart", join(folder, "absent", "chart.html")], "no such folder"],
  [["--chart", demand], "would overwrite an input file"],
  [["--trace", "-", "-f", "-"], "standard input"],
])("refuses the flags %j", async (flags, message) => {
  const ran = await simulate("-f", small, "--trace", demand, ...flags);
  expect(ran).toEqual({ code: 2, out: "", err: expect.stringContaining(message) });
});

test("Ctrl-C stops a long run between two samples, and too long a run is refused", async () => {
  const year = (players: number) => file("year.csv", `Time,Players\n2023-01-01,${players}\n2024-01-01,${players}`);
  const chart = join(folder, "interrupted.html");
  const running = startCommand(["simulate", "-f", large, "--trace", year(20_000), "--chart", chart]);
  await vi.waitFor(() => expect(running.err.join()).toContain("Ctrl-C"), 10_000);
  running.ctrlC();
  expect(await running.ended).toMatchObject({ code: 130, out: "" });
  expect(existsSync(chart)).toBe(false);
  expect(await simulate("-f", large, "--trace", year(1e6))).toMatchObject({
    code: 1,
    err: expect.stringContaining("--from"),
  });
});

test("the example runs without warnings", async () => {
  const examples = join(import.meta.dirname, "../../../examples/simulate");
  const { results, warnings } = await report(
    "-f",
    examples,
    "--trace",
    join(examples, "demand.csv"),
    "--to",
    "2025-03-04",
  );
  expect(results).toMatchObject([{ name: "adaptive" }, { name: "fixed" }, { name: "percent" }]);
  expect(warnings).toEqual([]);
});

test.skipIf(!hasChromium)(
  "the chart loads no resources, escapes names and fits a phone",
  { tags: "slow" },
  async () => {
    const name = `<img src=x onerror=alert(1)>${"long".repeat(20)}'&amp;.yaml`;
    const trace = file("markup.csv", readFileSync(demand, "utf8").replace("Players", "<b>Players"));
    const chart = join(folder, "chart.html");
    await report("-f", file(name, autoscaler(buffer(1))), "-f", large, "--trace", trace, "--chart", chart);
    const browser = await startChromium();
    onTestFinished(() => browser.close());
    const page = await browser.newPage({ viewport: { width: 390, height: 800 } });
    const requests: string[] = [];
    page.on("request", (request) => requests.push(request.url()));
    await page.goto(pathToFileURL(chart).href);
    expect(requests).toHaveLength(1);
    expect(await page.getByRole("rowheader").allTextContents()).toEqual([name, "large.yaml"]);
    expect(await page.locator("img, b, script").count()).toBe(0);
    expect(await page.getByRole("img", { name: /missed requests/ }).count()).toBe(1);
    expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(390);
  },
);
