/** Tests of `stadion apply` that hold on the embedded API server and on Kubernetes. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { parse } from "yaml";
import type { CommandResult } from "./command-line.ts";

const FLEET = `apiVersion: agones.dev/v1
kind: Fleet
metadata:
  name: arena
spec:
  replicas: 0
  template:
    spec:
      ports:
        - containerPort: 7654
      template:
        spec:
          containers:
            - name: game
              image: game:1
`;

const autoscaler = (fleetName: string): string => `apiVersion: autoscaling.agones.dev/v1
kind: FleetAutoscaler
metadata: {name: ${fleetName}}
spec:
  fleetName: ${fleetName}
  policy: {type: Buffer, buffer: {bufferSize: 1, maxReplicas: 5}}
`;

/** Text of `FLEET`, its replacement, and the line and message of the error. */
const MISTAKES: readonly (readonly [string, string, number, string])[] = [
  ["replicas", "replica", 6, 'unknown field "spec.replica": did you mean replicas?'],
  ["image: game:1", "image: game:1\n              ImagePullPolcy: Never", 16, "did you mean imagePullPolicy?"],
  ["replicas: 0", "ports: []", 6, "did you mean spec.template.spec.ports?"],
  ["      ports:", "      replicas: 1\n      ports:", 9, "did you mean spec.replicas?"],
  ["name: arena", "name: arena\n  lables: {a: b}", 5, "did you mean labels?"],
  ["name: arena", "name: arena\n  labels:\n    a.io/v: 2", 6, "metadata.labels[a.io/v]: expected string, found 2"],
  ["name: arena", "name: arena\n  labels:\n    a: b\n    c: d e", 7, 'metadata.labels: Invalid value: "d e"'],
  ["name: arena", "name: arena\n  labels:\n    a:\u00a0b", 5, "line 6, column 7 has a no-break space"],
  ["replicas: 0", "replicas: -1", 6, "spec.replicas: Invalid value: -1"],
  ["replicas: 0", "scheduling: packed", 6, 'did you mean "Packed"?'],
  ["7654", '"7654"', 10, 'containerPort: expected integer, found "7654": remove the quotes'],
  ["7654", "7654\n          hostPort: 7000", 11, "ports[0].hostPort: Forbidden"],
  ["      ports:", "      lifetime: {maxReadySeconds: 10m}\n      ports:", 9, 'expected integer, found "10m"'],
  ["- name: game\n              image", "- image", 14, "containers[0].name: Required value"],
  ["image: game:1", "image: game:1\n              env: {A: b, C: d}", 16, "env: expected a list, found a map"],
  ["image: game:1", "image: game:1\n              resources: {limits: {memory: 64MB}}", 16, "such as 64Mi"],
  ["kind: Fleet", "kind: Fleets", 2, "unknown kind Fleets in version agones.dev/v1: did you mean Fleet?"],
  ["agones.dev/v1", "agones.dev/v2", 1, "did you mean agones.dev/v1?"],
  ["agones.dev/v1", "agones.dev / v1", 1, "did you mean agones.dev/v1?"],
  ["agones.dev/v1", "v1", 1, "did you mean agones.dev/v1?"],
];

/** `open` returns a function that runs a command in an empty namespace. */
export function testApply(open: () => Promise<(words: readonly string[]) => Promise<CommandResult>>): void {
  async function setUp() {
    const run = await open();
    const folder = mkdtempSync(join(tmpdir(), "stadion-apply-"));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const apply = async (text: string, flags: readonly string[] = [], name = "m.yaml"): Promise<CommandResult> => {
      writeFileSync(join(folder, name), text);
      const result = await run(["apply", "-f", join(folder, name), ...flags]);
      return { ...result, err: result.err.replaceAll(join(folder, "/"), "") };
    };
    return { run, apply, preview: (...documents: string[]) => apply(documents.join("---\n"), ["--dry-run"]) };
  }

  test.each(["a new", "an existing"])("errors in %s fleet give the file, line and field", async (which) => {
    const { apply } = await setUp();
    if (which === "an existing") await apply(FLEET);
    for (const [text, replacement, line, message] of MISTAKES) {
      const { code, err } = await apply(FLEET.replace(text, replacement));
      expect(err).toContain(message);
      expect(err).toMatch(new RegExp(`^error: m.yaml:${line}: Fleets? "arena": [^\\n]{1,450}$`));
      expect(code).toBe(1);
    }
  });

  test("an unknown field whose name exists once in the kind gets that path instead of a similar name", async () => {
    const { apply } = await setUp();
    const errorOf = async (field: string) =>
      (await apply(autoscaler("arena").replace("maxReplicas: 5", `maxReplicas: 5, ${field}: 2`))).err;
    expect(await errorOf("minBufferSize")).toMatch(/did you mean spec\.behavior\.minBufferSize\?$/);
    expect(await errorOf("maxBufferSize")).toMatch(/ spec\.behavior\.maxBufferSize or .*adaptiveBuffer\.maxBufferSize/);
  });

  test("replicas that shrink a fleet get a warning, if it has an autoscaler", async () => {
    const { apply } = await setUp();
    const resize = (size: number, ...flags: string[]) =>
      apply(FLEET.replace("replicas: 0", `replicas: ${size}`), flags);
    for (const size of [3, 2]) expect((await resize(size)).err).not.toContain("shrinks");
    await apply(autoscaler("arena"));
    expect((await resize(4)).err).not.toContain("shrinks");
    for (const flags of [["--dry-run"], []])
      expect(await resize(2, ...flags)).toMatchObject({
        code: 0,
        err: expect.stringContaining("shrinks it from 4 to 2"),
      });
  });

  test("a fleet for one world is warned of an earlier autoscaler that can add servers", async () => {
    const { apply } = await setUp();
    const fleet = parse(FLEET);
    const world = JSON.stringify({ ...fleet, spec: { ...fleet.spec, replicas: 1, strategy: { type: "Recreate" } } });
    expect((await apply(world)).err).not.toContain("FleetAutoscaler");
    await apply(autoscaler("arena"));
    await apply(FLEET.replace("replicas: 0", "replicas: 2"));
    for (const _ of ["shrinks", "unchanged"]) {
      const { code, err } = await apply(world);
      expect([code, err]).toEqual([0, expect.stringContaining("delete that autoscaler")]);
      expect(err).not.toContain("Remove spec.replicas");
    }
    expect((await apply(`${world}\n---\n${autoscaler("arena")}`)).err).not.toContain("FleetAutoscaler");
    await apply(autoscaler("arena").replace(/(bufferSize|maxReplicas): \d+/g, "$1: 1"));
    expect((await apply(world)).err).not.toContain("FleetAutoscaler");
  });

  test("a change that cannot reach a standalone server's Pod gets a warning", async () => {
    const { apply } = await setUp();
    const fleet = parse(FLEET);
    const server = JSON.stringify({ ...fleet, kind: "GameServer", spec: fleet.spec.template.spec });
    for (const text of [server, server, server.replace('"arena"', '"arena","labels":{"a":"b"}')])
      expect(await apply(text)).toMatchObject({ code: 0, err: "" });
    expect(await apply(server.replace("game:1", "game:2"))).toEqual({
      code: 0,
      out: "gameservers/arena configured",
      err: expect.stringContaining("change to spec.template does not reach its Pod"),
    });
  });

  test("admission warns about a port of the sidecar", async () => {
    const { preview } = await setUp();
    const fleet = parse(FLEET.replace("7654", "8080\n          protocol: TCP"));
    for (const change of [{}, { kind: "GameServerSet" }, { kind: "GameServer", spec: fleet.spec.template.spec }])
      expect(await preview(JSON.stringify({ ...fleet, ...change }))).toMatchObject({
        code: 0,
        err: expect.stringMatching(/spec.ports\[0].containerPort: .* sidecar .* 8080/),
      });
  });

  test("lines are counted through documents, Lists, aliases and JSON", async () => {
    const { apply } = await setUp();
    const wrong = FLEET.replace("replicas", "replica");
    const list = { apiVersion: "v1", kind: "List", items: [parse(FLEET), parse(wrong)] };
    const json = JSON.stringify(list, null, "\t");
    const jsonLine = json.split("\n").findIndex((line) => line.includes('"replica"')) + 1;
    const merged = FLEET.replace("  replicas: 0", "  <<:\n    - &a {replicas: 0}\n    - *a\n    - replica: 0");
    const map = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\ndata:\n  max: a\n  max.players: 8\n";
    for (const [text, name, line] of [
      [`# first\n---\n---\n${FLEET}---\n${wrong}`.replaceAll("\n", "\r\n"), "m.yaml", 25],
      [json, "m.json", jsonLine],
      [json, "m.yaml", jsonLine],
      [merged, "m.yaml", 9],
      [map, "m.yaml", 6],
    ] as const)
      expect((await apply(text, [], name)).err).toMatch(new RegExp(`^error: ${name}:${line}: [^\\n]+$`));
  });

  test("the error for an annotation without a value names its key", async () => {
    const { apply } = await setUp();
    const empty = FLEET.replace("name: arena", "name: arena\n  annotations:\n    a.io/team:");
    expect((await apply(empty)).err).toMatch(/metadata\.annotations\[a\.io\/team\].* no value/);
    await apply(FLEET);
    expect((await apply(empty)).err).toMatch(/metadata\.annotations\[a\.io\/team\].* no value/);
  });

  test("--dry-run reports what would change, and changes nothing", async () => {
    const { run, apply, preview } = await setUp();
    const stored = async () =>
      (await run(["get", "fleets", "-o", "jsonpath={.items[*].metadata.resourceVersion}"])).out;
    expect(await preview(FLEET, FLEET)).toEqual({
      code: 0,
      out: "fleets/arena created (dry run)\nfleets/arena unchanged (dry run)",
      err: "",
    });
    expect(await stored()).toBe("");
    await apply(FLEET);
    const before = await stored();
    expect((await preview(FLEET)).out).toBe("fleets/arena unchanged (dry run)");
    expect((await preview(FLEET.replace("replicas: 0", "replicas: 2"))).out).toMatch(/configured .* not be replaced$/);
    expect((await preview(FLEET.replace("game:1", "game:2"))).out).toMatch(/configured .* would be replaced$/);
    expect((await preview(FLEET.replace("replicas", "replica"))).code).toBe(1);
    expect(await stored()).toBe(before);
    const withCpu = (cpu: string) => `${FLEET}              resources: {limits: {cpu: ${cpu}}}\n`;
    await apply(withCpu("1000m"));
    expect((await preview(withCpu('"1"'))).out).toMatch(/not be replaced$/);
  });

  test("--dry-run accepts objects that need an earlier namespace, definition or fleet", async () => {
    const { run, preview } = await setUp();
    const namespace = "apiVersion: v1\nkind: Namespace\nmetadata: {name: previewed}\n";
    const moved = (text: string) => text.replace("name: arena", "name: arena\n  namespace: previewed");
    const scaler = autoscaler("arena").replace("{name: arena}", "{name: arena, namespace: previewed}");
    expect(await preview(namespace, moved(FLEET), scaler)).toMatchObject({ code: 0, err: "" });
    expect((await preview(namespace, moved(FLEET.replace("replicas", "replica")))).err).toContain("m.yaml:11: ");
    expect((await preview(moved(FLEET))).err).toBe('error: m.yaml:5: Fleet "arena": namespaces "previewed" not found');
    const definition = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: arenas.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Arena, plural: arenas}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
`;
    expect(await preview(definition, "apiVersion: example.com/v1\nkind: Arena\nmetadata: {name: a}\n")).toMatchObject({
      code: 0,
      out: expect.stringContaining("arenas/a created (dry run)"),
      err: expect.stringContaining("was not validated"),
    });
    expect((await run(["get", "namespace", "previewed"])).code).toBe(1);
  });

  test.each([
    ["its new autoscaler", autoscaler("arena"), 3],
    ["an autoscaler that is rejected", autoscaler("arena").replace("bufferSize", "buferSize"), 3],
    ["another fleet's autoscaler", autoscaler("other"), 0],
  ])("a fleet whose replicas are removed ahead of %s gets the size that --dry-run says", async (_, next, size) => {
    const { run, apply, preview } = await setUp();
    await apply(FLEET.replace("replicas: 0", "replicas: 3"));
    const documents = [FLEET.replace("  replicas: 0\n", ""), next];
    const change = size === 3 ? "" : "replicas would go from 3 to 0, and ";
    expect((await preview(...documents)).out).toContain(`(dry run): ${change}its servers would not be replaced`);
    const { out } = await apply(documents.join("---\n"), ["-o", "yaml"]);
    expect(out).toContain(`\n  replicas: ${size}\n`);
    expect((await run(["get", "fleet", "arena", "-o", "jsonpath={.spec.replicas}"])).out).toBe(`${size}`);
  });

  test("warns about an autoscaler without a fleet", async () => {
    const { apply } = await setUp();
    expect(await apply(`${autoscaler("arena")}---\n${FLEET}`)).toMatchObject({ code: 0, err: "" });
    expect(await apply(autoscaler("arena"))).toMatchObject({ code: 0, err: "" });
    expect(await apply(autoscaler("arnea"))).toMatchObject({
      code: 0,
      err: expect.stringMatching(/^Warning: .*"arnea" matches no fleet .*: did you mean arena\?$/),
    });
  });
}
