/** A live edit equals a fresh start: a component that follows a value decides like one that started with it. */
import { isDeepStrictEqual } from "node:util";
import * as fc from "fast-check";
import { expect } from "vitest";
import { silentLogger } from "#runtime/logger.ts";
import { type Runnable, runGroups } from "#runtime/runnable.ts";
import { cases } from "#tests/random-cases.ts";

export interface Follower<Value> {
  /** Stores the value, and lets the time pass that the component may take to notice it. */
  edit(value: Value): Promise<unknown> | unknown;
  decide(): unknown;
}

interface Subject<Value> {
  /** The values of each field. The first ones together must let every field matter. */
  readonly fields: { readonly [Name in keyof Value]: readonly [Value[Name], ...Value[Name][]] };
  /** Stores the value, and starts a component. `scope` ends with the component. */
  start(value: Value, scope: Scope): Promise<Follower<Value>>;
  /** The number of edits in CI that change several fields at once. */
  readonly mixedEdits?: number;
}

export class Scope extends AsyncDisposableStack {
  /** Runs these until the scope ends. */
  run(...runnables: readonly Runnable[]): void {
    const stop = new AbortController();
    const running = runGroups([runnables], stop.signal, silentLogger);
    this.defer(() => {
      stop.abort();
      return running;
    });
  }
}

/**
 * Gives each field each of its values in turn, in a random order, and then changes several at once.
 * Fails too if a field never changes the decision, because its edits would prove nothing.
 */
export async function expectEditsEqualFreshStarts<Value extends object>(subject: Subject<Value>): Promise<void> {
  const fields = Object.entries<readonly unknown[]>(subject.fields);
  const first = Object.fromEntries(fields.map(([name, [value]]) => [name, value])) as Value;
  const single = fields.flatMap(([name, values]) => values.slice(1).map((value) => ({ name, value })));
  const [order = []] = await fc.sample(fc.shuffledSubarray(single, { minLength: single.length }), { numRuns: 1 });
  const anyValue = fc.record(Object.fromEntries(fields.map(([name, values]) => [name, fc.constantFrom(...values)])));
  const mixed = (await fc.sample(anyValue, { numRuns: cases(subject.mixedEdits ?? 10) })) as Value[];

  await using scope = new Scope();
  const live = await subject.start(first, scope);
  const usual = await live.decide();
  const freshDecision = async (value: Value): Promise<unknown> => {
    await using own = new Scope();
    return await (await subject.start(value, own)).decide();
  };
  /** Returns the decision after the edit. */
  const checkEdit = async (value: Value): Promise<unknown> => {
    await live.edit(value);
    const decision = value === first ? usual : await freshDecision(value);
    const message = `after the edit to ${JSON.stringify(value)}`;
    await expect.poll(async () => await live.decide(), { message, interval: 10, timeout: 15_000 }).toEqual(decision);
    return decision;
  };

  const idle = new Set(fields.map(([name]) => name));
  for (const { name, value } of order) {
    if (!isDeepStrictEqual(await checkEdit({ ...first, [name]: value }), usual)) idle.delete(name);
    await checkEdit(first);
  }
  expect([...idle], "the fields that never changed the decision").toEqual([]);
  for (const value of mixed) await checkEdit(value);
}
