/** @module-tag extra */
import { expect, test } from "vitest";
import { parseManifests, readManifests } from "./manifests.ts";

test("an endless file is rejected at the size limit", async () => {
  await expect(readManifests("/dev/zero")).rejects.toThrow("/dev/zero is larger than 67108864 bytes");
});

test("a YAML document with too many tokens is rejected at the token limit", { tags: "slow" }, async () => {
  await expect(parseManifests("a.yaml", `a:${"\n".repeat(2_000_000)}`)).rejects.toThrow(
    "a.yaml has a document of more than 1200000 tokens",
  );
});
