/** The reference pages match the sources, and links in the documentation resolve. */
import { globSync, mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import * as constants from "#api/agones/constants.ts";
import { FEATURE_GATES } from "#api/agones/feature-gates.ts";
import { portEnvironment } from "#local-kube/node/environment/container-environment.ts";
import { EXIT_CODES } from "#operations/errors.ts";
import { KEYS } from "#rules/match/keys.ts";
import { brokenLinks } from "./links.ts";
import { exitCodes, objectKeys } from "./literals.ts";
import { plain, type Row, rowsWith } from "./markdown.ts";
import { generatedPages, programOf, readPage } from "./pages.ts";
import { PROGRAMS } from "./programs.ts";
import { ROOT, readSources } from "./sources.ts";

const sources = readSources();
const column = (rows: readonly Row[], title: string) => rows.map((row) => plain(row[title] ?? ""));

test.each([...(await generatedPages())])("%s: what is generated from the code is up to date", (name, page) => {
  expect(readPage(name), "run npm run generate -- reference").toBe(page);
});

describe("settings", () => {
  test("are declared for every program except stadion and wrap", () => {
    const programs = readSources("src/bin/*.ts").map(programOf);
    // These two take command-line options, which are listed with the commands of `stadion`.
    expect(PROGRAMS.map(({ name }) => name)).toEqual(programs.filter((name) => name !== "stadion" && name !== "wrap"));
  });

  test("the variables that game servers are given are listed", () => {
    const ports = portEnvironment({
      name: "game",
      image: "i",
      ports: [{ name: "<name>", containerPort: 1, hostPort: 1 }],
    });
    const given = [...Object.keys(ports), constants.GRPC_PORT_ENV, constants.HTTP_PORT_ENV, "STADION_RUN"];
    const [, ...tables] = readPage("settings").split("## What a game server finds");
    expect(column(rowsWith(tables.join(), "Variable"), "Variable")).toEqual(given);
  });
});

describe("feature gates", () => {
  const rows = rowsWith(readPage("feature-gates"), "Gate");

  test("every gate is listed with its stage and its default", () => {
    const listed = rows.map(({ Gate = "", Stage, Default }) => [plain(Gate), Stage, Default]);
    const found = Object.entries(FEATURE_GATES).map(([name, gate]) => [name, gate.stage, String(gate.default)]);
    expect(listed).toEqual(found.toSorted());
  });
});

describe("exit codes", () => {
  const numbers = (text: string | undefined) => column(rowsWith(text ?? "", "Code"), "Code").map(Number);
  const stadion = readPage("errors")
    .split(/^## /m)
    .find((section) => section.startsWith("Exit codes of `stadion`"));
  const codesOf = (pattern: string) => [...new Set(readSources(pattern).flatMap(exitCodes))].sort((a, b) => a - b);

  test("the CLI's codes are listed with their names and numbers", () => {
    const named = rowsWith(stadion ?? "", "Code").flatMap(({ Code, Name = "" }) =>
      Name ? [[plain(Name), Number(Code)]] : [],
    );
    expect(Object.fromEntries(named)).toEqual(EXIT_CODES);
    const all = [0, ...codesOf("src/bin/stadion.ts"), ...codesOf("src/cli/**/*.ts"), ...Object.values(EXIT_CODES)];
    expect(numbers(stadion)).toEqual([...new Set(all)].sort((a, b) => a - b));
  });
});

test("labels and annotations: every key in the sources and the chart is listed once, and no other", () => {
  const keys = Object.entries(constants).flatMap(([name, value]) =>
    /(LABEL|ANNOTATION|PREFIX|FINALIZER)$/.test(name) ? [value] : [],
  );
  const chartKeys = globSync(join(ROOT, "deploy/helm/stadion/templates/*.{yaml,tpl}")).flatMap(
    (file) => readFileSync(file, "utf8").match(/(?<=")stadion\.dev\/[a-z-]+(?=")/g) ?? [],
  );
  const page = `${readPage("labels-and-annotations")}\n${readPage("internal-keys")}`;
  const grouped = rowsWith(page, "Keys").flatMap(({ Keys = "" }) => Keys.split(", ").map(plain));
  const described = column(rowsWith(page, "Key"), "Key");
  const internal = [...KEYS.annotations.keys()].filter((key) => !described.includes(key));
  const listed = [...described, ...grouped, ...internal];
  expect(listed.toSorted()).toEqual([...new Set([...keys, ...chartKeys, ...objectKeys(sources)])].sort());
});

test("labels and annotations: every annotation of game servers has a rule in rules/match/keys.ts", () => {
  const rows = rowsWith(readPage("labels-and-annotations"), "Key");
  const ofServers = rows.filter(
    ({ Kind = "annotation", On = "GameServer" }) => /annotation$/.test(Kind) && /\bGameServer\b/.test(On),
  );
  expect(column(ofServers, "Key").filter((key) => !KEYS.annotations.has(key))).toEqual([]);
});

describe("links", () => {
  test("relative links and anchors resolve in every Markdown file", () => {
    const files = globSync(
      ["*.md", "{docs,maintainers,deploy,examples}/**/*.md", "{sdks,clients,tests,benchmarks}/{,*/}README.md"],
      { cwd: ROOT, exclude: ["**/node_modules"] },
    );
    expect(files).toContain("README.md");
    expect(files.flatMap((file) => brokenLinks(join(ROOT, file)).map((link) => `${file}: ${link}`))).toEqual([]);
  });

  test("missing files and anchors are reported, except in code", () => {
    using folder = mkdtempDisposableSync(join(tmpdir(), "stadion-links-"));
    const file = join(folder.path, "page.md");
    const lines = [
      "# Use `start()`",
      "## Use `start()`",
      '<a id="row"></a> [a](#use-start) [b](page.md#use-start-1) [c](#row) [d](https://example.com) `[e](code.md)`',
      "```sh\n# comment\n[f](fenced.md)\n```",
      "[`g`](missing.md) ![h](missing.png) [i](page.md#comment)",
    ];
    writeFileSync(file, lines.join("\n"));
    expect(brokenLinks(file)).toEqual(["missing.md", "missing.png", "page.md#comment"]);
  });
});
