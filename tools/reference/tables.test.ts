/** The generated tables lose nothing of their sources. */
import { Command } from "commander";
import { expect, test } from "vitest";
import { text } from "#runtime/config.ts";
import { alertReference } from "./alerts.ts";
import { resultBlocks } from "./allocation-results.ts";
import { commandReference, stadionProgram } from "./commands.ts";
import { rate, size, time } from "./limits/format.ts";
import { rowsWith } from "./markdown.ts";
import { componentReference } from "./program-flags.ts";

test("limits are never rounded", () => {
  expect([512, 1025, 1280 * 1024, 2 ** 33].map(size)).toEqual(["512 bytes", "1,025 bytes", "1.25 MiB", "8 GiB"]);
  expect([500, 620_000, 3_600_000].map(time)).toEqual(["0.5 seconds", "620 seconds", "1 hour"]);
  expect(rate({ burst: 20, refillMs: 1000 })).toBe("20 at once, then one every second");
});

test("alerts of every group are listed, and recording rules are not", () => {
  const listed = alertReference(`
    groups:
      - rules: [{record: total}]
      - rules:
        - {alert: Late, for: 2m, labels: {severity: page}, annotations: {summary: "{{ $labels.pod }} by {{ $value | humanize }}"}}`);
  expect(listed).toContain("Severity `page`");
  expect(rowsWith(listed, "Alert")).toEqual([{ Alert: "`Late`", After: "2m", Summary: "POD by VALUE" }]);
});

test("a result has the code of each protocol, and an unknown outcome is not called retryable", () => {
  const retryable = resultBlocks().get("retryable results") ?? "";
  expect(rowsWith(retryable, "Reason")).toContainEqual(
    expect.objectContaining({ Reason: "`OVERLOADED`", gRPC: "`UNAVAILABLE`", REST: "503", "Aggregated API": "429" }),
  );
  expect(retryable).not.toContain("OUTCOME_UNKNOWN");
});

test("each command's section names all of its options", async () => {
  const program = await stadionProgram();
  const sections = commandReference(program).split("### ");
  const check = (command: Command, name: string): void => {
    const listed = command.createHelp().visibleCommands(command);
    for (const each of command.commands) if (listed.includes(each)) check(each, `${name} ${each.name()}`);
    if (command === program) return;
    const section = sections.find((each) => each.startsWith(`\`${name}\``));
    for (const { long, hidden } of command.options)
      if (!hidden) expect(section, name).toMatch(new RegExp(`${long}[ \`]`));
  };
  check(program, "stadion");
});

test("a command refers to an earlier one only for options that are the same", () => {
  const program = new Command();
  for (const name of ["one", "two"])
    program.command(name).option("--a", "a").option("--b", "b").option("--c", "c").option("--d <x>", "d", name);
  const [, two = ""] = commandReference(program).split("### `stadion two`");
  expect(two).toContain("[`one`](#stadion-one): `--a`, `--b`, `--c`.");
  expect(rowsWith(two, "Option")).toEqual([{ Option: "`--d <x>`", Meaning: "d (default: `two`)" }]);
});

test("a flag of several components is listed once, with the default of each", () => {
  const programs = ["a", "b"].map((name) => ({
    name,
    about: "",
    options: { file: text({ default: `/${name}`, help: "a file" }) },
  }));
  expect(
    rowsWith(
      componentReference(programs, () => ""),
      "Flag",
    ),
  ).toEqual([{ Flag: "`--file`", Components: "all", Meaning: "a file (default: `/a` in a; `/b` in b)" }]);
});

test("a component's own flag is described unless the chart sets it", () => {
  const option = text({ default: undefined, help: "a file" });
  const page = componentReference(
    [{ name: "a", about: "", options: { file: option, "key-file": option } }],
    () => "KEY_FILE: /key",
  );
  expect(rowsWith(page, "Flag")).toEqual([{ Flag: "`--file`", Meaning: "a file" }]);
  expect(page).toContain("The chart sets `--key-file`.");
});

test("a shared flag is described unless the chart sets it for every component", () => {
  const option = text({ default: undefined, help: "a file" });
  const programs = ["a", "b"].map((name) => ({ name, about: "", options: { file: option, "key-file": option } }));
  const page = componentReference(programs, (name) => (name === "a" ? "KEY_FILE: /key FILE: /a" : "KEY_FILE: /key"));
  expect(rowsWith(page, "Flag")).toEqual([{ Flag: "`--file`", Components: "all", Meaning: "a file" }]);
  expect(page).toContain("The chart sets `--key-file`.");
});
