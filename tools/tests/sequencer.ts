import { BaseSequencer, type TestSpecification } from "vitest/node";

const isProperty = ({ moduleId }: TestSpecification): number => Number(moduleId.endsWith(".prop.test.ts"));

/** Starts each project with its property tests. Without a record of durations, Vitest starts small files last, and these are small but long. */
export class PropertiesFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const projects = Map.groupBy(await super.sort(files), ({ project }) => project.name);
    return [...projects.values()].flatMap((own) => own.toSorted((a, b) => isProperty(b) - isProperty(a)));
  }
}
