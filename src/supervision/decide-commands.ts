/** Splits a shell script into commands, well enough to find the one that starts the game. `runner/script_commands.go` does the same. */
import type { Program } from "./decide-roles.ts";

/** A keyword, a parenthesis, or a simple command without its assignments and redirections. */
export interface Command {
  readonly name: string;
  readonly args: readonly string[];
  /** The operator that follows it, such as `||`. */
  readonly next: string;
}

export const KEYWORDS: readonly string[] = "if then else elif fi while until do done ! time { }".split(" ");

/** The word that begins at `start`, without its quotes, and where it ends. */
function wordAt(script: string, start: number): [word: string, end: number] {
  let [word, quote, depth, at] = ["", "", 0, start];
  for (; at < script.length; at++) {
    const [char, last] = [script.charAt(at), word.slice(-1)];
    if (char === "\\" && quote !== "'") word += script.charAt(++at);
    else if (quote) [word, quote] = char === quote ? [word, ""] : [word + char, quote];
    else if ("'\"`".includes(char)) [word, quote] = [char === "`" ? `${word}$` : word, char];
    else if (char === "(" && (depth > 0 || /[$<>=]/.test(last))) depth++;
    else if (depth > 0) depth -= Number(char === ")");
    else if (/[\s;|()]/.test(char) || (char === "&" && !/[<>]/.test(last) && script[at + 1] !== ">")) break;
    else word += char;
  }
  return [word, at];
}

export function commandsOf(text: string): Command[] {
  const script = `${text.replaceAll("\\\n", " ")}\n`;
  const commands: Command[] = [];
  const words: string[] = [];
  let isRedirected = false;
  const end = (next: string): void => {
    // An assignment by itself is a command without a name.
    const start = words.findIndex((word) => !word.includes("="));
    const [name = "", ...args] = start < 0 ? [] : words.slice(start);
    if (words.splice(0).length > 0 || next === "&&" || next === "||") commands.push({ name, args, next });
    if (next === "(" || next === ")") commands.push({ name: next, args: [], next: "" });
  };
  for (let at = 0; at < script.length;) {
    const [word, after] = script[at] === "#" ? ["", script.indexOf("\n", at)] : wordAt(script, at);
    if (after === at) {
      const next = ["&&", "||"].find((each) => script.startsWith(each, at)) ?? script.charAt(at);
      if (next === "\n" || next.trim()) end(next);
      at += next.length;
      continue;
    }
    if (isRedirected || /^[\d&]?[<>]/.test(word)) isRedirected = /[<>]$/.test(word);
    else if (KEYWORDS.includes(word) && (words.length === 0 || words[0] === "function")) {
      end("");
      commands.push({ name: word, args: [], next: "" });
    } else if (word) words.push(word);
    at = after;
  }
  return commands;
}

/** The file's name without its folder and extension. */
const stemOf = (word: string): string => word.slice(word.lastIndexOf("/") + 1).replace(/\.[^.]*$/, "");

/** Whether the shell makes something else of the word. */
export const isExpanded = (word: string): boolean => /[$*][^/]*$/.test(word);

/** Whether the program, or its script, has the command's name, and has each of its arguments that the text shows. */
export function starts({ name, args }: Command, program: Program): boolean {
  const shown = args.filter((word) => !isExpanded(word));
  const names = [program.name, program.args.find((word) => !word.startsWith("-")) ?? ""].map(stemOf);
  const hasName = isExpanded(name) ? shown.length > 0 : stemOf(name) !== "" && names.includes(stemOf(name));
  return hasName && shown.every((word) => program.args.some((each) => stemOf(each) === stemOf(word)));
}
