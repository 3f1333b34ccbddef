/** How each platform names programs, and why one that exists may not start. */
import { createReadStream, existsSync } from "node:fs";
import { basename, sep } from "node:path";
/** False for a bare name, which is searched in PATH. */
export const isProgramPath = (program: string): boolean => program.includes("/") || program.includes(sep);

/** On Windows, `.exe` may be left out. Scripts there need their interpreter, as in `cmd /c start.bat`. */
export function programFile(program: string): string {
  return process.platform !== "win32" || /\.(exe|com|bat|cmd|ps1)$/i.test(program) ? program : `${program}.exe`;
}

/** Why Windows cannot start this file directly. `undefined` if it can, and on other platforms. */
export function windowsScriptProblem(file: string): string | undefined {
  if (process.platform !== "win32" || /\.(exe|com)$/i.test(file)) return undefined;
  return 'is a script: start it with "cmd /c" or "powershell -File"';
}

/** The name of a well-known interpreter, without its folder or version: `/usr/bin/python3.12` is `python`. */
export const interpreterName = (program: string): string | undefined =>
  /^(node|python|ruby|java|dotnet|mono|php|perl|lua|bun|deno|(?:ba|da)?sh)[\d.]*(?:\.exe)?$/.exec(
    basename(program),
  )?.[1];

/** A script names its interpreter in its first line, a linked program its loader in its first page. */
const HEAD_BYTES = 4096;

/**
 * Explains an ENOENT for a program that exists: execve(2) also returns it for a missing script interpreter or ELF
 * loader. Returns `undefined` if the file shows no such cause or cannot be read.
 */
export async function missingInterpreter(program: string): Promise<string | undefined> {
  const parts = await createReadStream(program, { end: HEAD_BYTES - 1, encoding: "utf8" })
    .toArray()
    .catch(() => []);
  const head = parts.join("");
  if (/^#!.*\r\n/.test(head)) return `${program} has Windows line endings (CRLF): save it with LF`;
  const [, interpreter] = /^#![ \t]*(\/\S+)/.exec(head) ?? [];
  if (interpreter && !existsSync(interpreter)) return `${program} begins with #!${interpreter}, which does not exist`;
  const loader = head.startsWith("\x7fELF") && head.split("\0").find((text) => /^\/\S*\/ld-\S+$/.test(text));
  if (loader && !existsSync(loader))
    return `${program} needs the loader ${loader}, which does not exist: it was built for a 32-bit system or a different C library`;
  return undefined;
}
