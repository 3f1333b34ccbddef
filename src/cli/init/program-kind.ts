/** Reads the start of a program, to tell what an image needs to run it. */
import { createReadStream } from "node:fs";
import { basename } from "node:path";
import { interpreterName } from "#runtime/program-path.ts";

export interface ProgramKind {
  /** As Docker names it. Only a Linux executable has one. */
  readonly architecture?: string;
  /** Such as `python`. */
  readonly interpreter?: string;
  /** Completes a sentence that begins with the program's name. */
  readonly problem?: string;
}

/** By the field `e_machine` of the ELF header. */
const ARCHITECTURES: Readonly<Record<number, string>> = { 62: "amd64", 183: "arm64" };
/** Mach-O for 64 bits, for 32 bits, and for several architectures. */
const MACOS = ["cffaedfe", "cefaedfe", "cafebabe"];
const REBUILD = "Export a Linux server build, and name that in the manifest's command";

export async function programKind(file: string): Promise<ProgramKind> {
  const head = Buffer.concat(await createReadStream(file, { end: 4095 }).toArray());
  const text = head.toString("latin1");
  if (text.startsWith("\x7fELF") && head.length >= 20) return executableKind(head);
  if (text.startsWith("MZ") || /\.(bat|cmd|ps1)$/i.test(file)) return { problem: `is for Windows. ${REBUILD}` };
  if (MACOS.includes(head.toString("hex", 0, 4))) return { problem: `is for macOS. ${REBUILD}` };
  if (text.startsWith("\xef\xbb\xbf#!")) return { problem: "begins with a byte order mark. Save it without one" };
  const [, viaEnv, program] = /^#![ \t]*(\S*\/env[ \t]+(?:-\S+[ \t]+)*)?(\S+)/.exec(text) ?? [];
  if (!program)
    return { problem: "is not a Linux program, and has no #! line. Put its interpreter before it in the command" };
  const interpreter = interpreterName(program) ?? basename(program);
  if (viaEnv || /^(\/usr)?\/bin\/(ba|da)?sh$/.test(program)) return { interpreter };
  const problem = `needs ${program}, which the image may have elsewhere. Begin it with #!/usr/bin/env ${basename(program)}`;
  return { interpreter, problem };
}

function executableKind(head: Buffer): ProgramKind {
  const architecture = ARCHITECTURES[head.readUInt16LE(18)];
  if (!architecture)
    return { problem: "is not for amd64 or arm64. Rebuild it, or install its 32-bit libraries in the Dockerfile" };
  if (head.includes("/ld-musl-")) return { architecture, problem: "needs musl. Use FROM alpine in the Dockerfile" };
  return { architecture };
}

/** Whether the first line ends with CRLF. Neither a shell nor the kernel accepts that in a script. */
export async function hasWindowsLines(file: string): Promise<boolean> {
  const parts = await createReadStream(file, { end: 4095, encoding: "latin1" }).toArray();
  return /^.*\r\n/.test(parts.join(""));
}
