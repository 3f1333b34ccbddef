import { expect, test } from "vitest";
import { type FaultPlan, withFaults } from "#kube/testing/fault-injection.ts";
import { blind, nameOf, openAllocationWorld, requestOf, serverOf } from "#tests/controller-harness/allocation.ts";

test.for(["before", "after"])(
  "a request takes one server if its failed update arrives %s the next one",
  async (when) => {
    const world = await openAllocationWorld();
    await world.make(serverOf("a"), serverOf("b"));
    const held: (() => Promise<unknown>)[] = [];
    const deliver = () => Promise.allSettled(held.splice(0).map((commit) => commit()));
    let updates = 0;
    const plan: FaultPlan = ({ verb }) => {
      if (verb !== "update") return undefined;
      if (++updates === 1) return { type: "commit-late", hold: (commit) => held.push(commit) };
      return when === "before" ? { type: "delay", until: deliver() } : undefined;
    };
    const engine = await world.engine((client) => withFaults(client, plan), blind);

    const given = nameOf(await world.until(engine.allocate("default", requestOf())));
    await deliver();

    const taken = [await world.get("a"), await world.get("b")].filter(({ status }) => status?.state === "Allocated");
    expect(taken.map(({ metadata }) => metadata.name)).toEqual([given]);
  },
);
