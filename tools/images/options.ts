/** Parsers for the options of `npm run build:images` and `npm run push`. */
import { InvalidArgumentError } from "commander";
import { REGISTRY_PATTERN } from "./images.ts";

export const matching =
  (pattern: RegExp, expected: string) =>
  (value: string): string => {
    if (!pattern.test(value)) throw new InvalidArgumentError(`Expected ${expected}.`);
    return value;
  };

export const parseRegistry: (value: string) => string = matching(
  REGISTRY_PATTERN,
  "a lowercase host and path, such as registry.example.com/games",
);
