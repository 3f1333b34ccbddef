/** Build folders outside the checkout. They are kept between runs, so that builds are incremental. */
import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
} from "node:fs";
import { homedir } from "node:os";
import { delimiter, join, resolve } from "node:path";
import { promisify } from "node:util";

export type Command = readonly [file: string, ...args: string[]];
export type Environment = Readonly<Record<string, string>>;

export const ROOT: string = join(import.meta.dirname, "..", "..");
export const CACHE: string = join(process.env.XDG_CACHE_HOME || join(homedir(), ".cache"), "stadion");
export const BUILD_TIMEOUT_MS = 900_000;

/** `.ci/setup-pinned` links a tool there if the machine lacks the pinned version. */
const PATH = [join(CACHE, "pinned", "bin"), process.env.PATH].join(delimiter);

/** Output of builds that a developer ran inside the checkout. */
const NOT_COPIED = new Set(["node_modules", "dist", "target", "__pycache__", ".venv"]);

const digest = (data: string | Buffer): string => createHash("sha256").update(data).digest("hex").slice(0, 12);
const pythonIn = (environment: string): string => join(environment, "bin", "python");

export class Workspace {
  readonly #folder: string;

  constructor(id: string) {
    this.#folder = join(CACHE, "conformance", digest(ROOT), id);
    mkdirSync(this.#folder, { recursive: true });
  }

  path(...parts: readonly string[]): string {
    return join(this.#folder, ...parts);
  }

  /** Makes a workspace folder an exact copy of a checkout folder. Unchanged files keep their modification time. */
  copy(source: string, destination: string): string {
    mirror(resolve(ROOT, source), this.path(destination));
    return this.path(destination);
  }

  /** Returns the command's standard output. Throws with all its output if it fails. */
  async run(
    [file, ...args]: Command,
    { cwd = this.#folder, env }: { readonly cwd?: string; readonly env?: Environment } = {},
  ): Promise<string> {
    const options = { cwd, env: { ...process.env, PATH, ...env }, maxBuffer: 2 ** 26, timeout: BUILD_TIMEOUT_MS };
    try {
      return (await promisify(execFile)(file, args, options)).stdout;
    } catch (error) {
      const { code, message, stdout = "" } = error as NodeJS.ErrnoException & { stdout?: string };
      throw new Error(code === "ENOENT" ? `${file} was not found. Run .ci/setup-sdks.` : `${message}${stdout}`);
    }
  }

  /**
   * Installs a requirements file of the checkout in a virtual environment, and returns its interpreter.
   * Other processes can do the same at once, so each installs in a folder of its own. The first to finish links its folder.
   */
  async python(requirements: string): Promise<string> {
    const source = join(ROOT, requirements);
    const version = await this.run(["python3", "--version"]);
    const link = join(CACHE, "conformance", `venv-${digest(version + readFileSync(source, "utf8"))}`);
    if (!existsSync(link)) {
      const folder = mkdtempSync(`${link}-`);
      try {
        await this.run(["python3", "-m", "venv", folder]);
        await this.run([pythonIn(folder), "-m", "pip", "install", "--no-compile", "--requirement", source]);
        symlinkSync(folder, link);
      } catch (error) {
        rmSync(folder, { recursive: true });
        if (!existsSync(link)) throw error;
      }
    }
    return pythonIn(link);
  }
}

function mirror(source: string, destination: string): void {
  mkdirSync(destination, { recursive: true });
  const entries = readdirSync(source, { withFileTypes: true }).filter(({ name }) => !NOT_COPIED.has(name));
  for (const name of readdirSync(destination))
    if (!entries.some((entry) => entry.name === name)) rmSync(join(destination, name), { recursive: true });
  for (const entry of entries) {
    const [from, to] = [join(source, entry.name), join(destination, entry.name)];
    if (entry.isDirectory()) mirror(from, to);
    else if (!existsSync(to) || !readFileSync(from).equals(readFileSync(to))) copyFileSync(from, to);
  }
}
