import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { LICENSES_FILE, thirdPartyLicenses } from "../build/licenses.ts";
import { createLayer } from "../images/archive.ts";
import { bundledComponents, readTar } from "./sbom.ts";

test("the SBOM lists each bundled version of a package once, and no package that is only installed", async () => {
  const root = mkdtempSync(join(tmpdir(), "stadion-sbom-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const install = (path: string, name: string, version: string, license: string) => {
    const folder = join(root, "node_modules", path);
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, "package.json"), JSON.stringify({ name, version, license }));
    if (license === "MIT") writeFileSync(join(folder, "LICENSE"), `Terms\n${"-".repeat(80)}\nMore terms (continued)\n`);
    return `node_modules/${path}/index.js`;
  };
  const inputs = [
    "src/index.ts",
    install("@scope/a", "@scope/a", "1.0.0", "(MIT OR ISC)"),
    install("b", "b", "2.0.0", "MIT"),
    install("b/node_modules/@scope/a", "@scope/a", "1.0.0", "(MIT OR ISC)"),
    install("c/node_modules/b", "b", "1.0.0", "MIT"),
  ];
  install("test-tool", "test-tool", "1.0.0", "MIT");
  const { tar } = createLayer(new Map([[`/app/${LICENSES_FILE}`, Buffer.from(thirdPartyLicenses(root, inputs))]]));

  const components = bundledComponents(await readTar(tar));
  expect(components.map(({ purl, licenses }) => [purl, licenses?.[0]?.expression])).toEqual([
    ["pkg:npm/%40scope/a@1.0.0", "(MIT OR ISC)"],
    ["pkg:npm/b@2.0.0", "MIT"],
    ["pkg:npm/b@1.0.0", "MIT"],
  ]);
});

test("an archive without license notices is an error instead of an empty SBOM", () => {
  expect(() => bundledComponents(new Map())).toThrow(`has no ${LICENSES_FILE}`);
});
