/** Both servers report the same errors for randomly mutated manifests. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { isJsonObject, type JsonObject, type JsonValue, stringifyJson } from "#api/meta/json.ts";
import { inNamespaceOfBoth } from "./agreement/agree.ts";
import { type ApiResponse, type ApiServer, objectPath } from "./agreement/api-server.ts";
import { manifests } from "./agreement/objects.ts";
import { type Answers, answersOf, RANDOM } from "./agreement/random.ts";

const stored = manifests.map(({ object }) => object).filter(({ kind }) => kind !== "GameServerAllocation");

/** Replacement values for any field. */
const odd: fc.Arbitrary<JsonValue | undefined> = fc.constantFrom<JsonValue | undefined>(
  undefined,
  null,
  -1,
  0,
  1,
  70000,
  1.5,
  2147483648,
  9007199254740993n,
  "",
  "x",
  "Not A Name",
  "25%",
  "a".repeat(64),
  true,
  [],
  ["x"],
  ["x", "x"],
  [null],
  {},
  { x: 1 },
);

interface Damage {
  /** The index of the field below spec, modulo their number. */
  readonly where: number;
  readonly value: JsonValue | undefined;
}

const damage: fc.Arbitrary<Damage> = fc.record({ where: fc.nat(1_000_000), value: odd });

type Path = readonly (string | number)[];

function pathsOf(value: JsonValue | undefined, path: Path = []): Path[] {
  const below = Array.isArray(value)
    ? value.flatMap((item, position) => pathsOf(item, [...path, position]))
    : isJsonObject(value)
      ? Object.entries(value).flatMap(([name, member]) => pathsOf(member, [...path, name]))
      : [];
  return [path, ...below];
}

function withValue(target: JsonValue | undefined, [step, ...rest]: Path, value: JsonValue | undefined): JsonValue {
  if (step === undefined) return value ?? null;
  if (Array.isArray(target)) {
    const inner = rest.length === 0 ? value : withValue(target[Number(step)], rest, value);
    return inner === undefined ? target.toSpliced(Number(step), 1) : target.with(Number(step), inner);
  }
  const object = (target ?? {}) as JsonObject;
  const inner = rest.length === 0 ? value : withValue(object[step], rest, value);
  const { [step]: _, ...others } = object;
  return inner === undefined ? others : { ...others, [step]: inner };
}

function damaged(object: JsonObject, damages: readonly Damage[]): JsonObject {
  return damages.reduce<JsonObject>((result, { where, value }) => {
    const paths = pathsOf(result.spec, ["spec"]).toSorted((a, b) => (String(a) < String(b) ? -1 : 1));
    const path = paths[where % paths.length] ?? ["spec"];
    return withValue(result, path, value) as JsonObject;
  }, object);
}

/** The differences in `maintainers/minor-differences.md` that these requests can meet. */
function isDocumented({ kubernetes = null, embedded = null }: Answers): boolean {
  // Kubernetes accepts arrays for strings that have a format.
  if (/must be of type \S+: \\"array\\"/.test(stringifyJson(embedded))) return true;
  // Kubernetes 1.37 rejects an integer outside its format's range.
  const isAccepted = isJsonObject(embedded) && Number(embedded.status) < 300;
  return isAccepted && stringifyJson(kubernetes).includes("must be of type integer with format int32");
}

const damages = fc.array(damage, { minLength: 1, maxLength: 2 });

async function expectAgreement(
  both: readonly ApiServer[],
  ask: (server: ApiServer) => Promise<ApiResponse>,
  applied: readonly Damage[],
): Promise<void> {
  const answers = await answersOf(both, ask);
  if (isDocumented(answers)) return;
  expect(answers.found, stringifyJson(applied as unknown as JsonValue)).toEqual([]);
}

test("both servers respond identically to a randomly mutated create", { timeout: 600_000 }, async () => {
  const { both, namespace } = await inNamespaceOfBoth();
  await fc.assert(
    fc.property(fc.constantFrom(...stored), damages, async (object, applied) => {
      const path = `${objectPath(object, namespace)}?dryRun=All`;
      await expectAgreement(both, (server) => server.call("POST", path, damaged(object, applied)), applied);
    }),
    RANDOM,
  );
});

test("both servers respond identically to a randomly mutated update", { timeout: 600_000 }, async () => {
  const { both, namespace } = await inNamespaceOfBoth();
  const named = stored.filter(({ metadata }) => (metadata as JsonObject).name !== undefined);
  for (const object of named)
    for (const server of both) await server.call("POST", objectPath(object, namespace), object);
  await fc.assert(
    fc.property(fc.constantFrom(...named), damages, async (object, applied) => {
      const path = `${objectPath(object, namespace)}/${(object.metadata as JsonObject).name}`;
      const replace = async (server: ApiServer): Promise<ApiResponse> => {
        const current = (await server.call("GET", path)).body as JsonObject;
        return server.call("PUT", `${path}?dryRun=All`, damaged(current, applied));
      };
      await expectAgreement(both, replace, applied);
    }),
    RANDOM,
  );
});
