/** Runs the commands of docs/guides/single-host.md below a temporary folder, with stand-ins for systemd and for other users. */
import { mkdirSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { inject, onTestFinished } from "vitest";
import { ownPorts, ROOT } from "./cluster.ts";
import { eventually } from "./eventually.ts";
import { freePort } from "./free-port.ts";
import { killAll, processesOf } from "./processes.ts";
import { type CommandResult, run } from "./program.ts";
import { blocksOf } from "./tutorial.ts";

const read = (path: string): string => readFileSync(join(ROOT, path), "utf8");

/** The one `sh` block of a page that contains the text. */
export function blockWith(page: string, text: string): string {
  const [block, other] = blocksOf(read(page), "sh").filter((each) => each.includes(text));
  if (block === undefined || other !== undefined) throw new Error(`${page} must have one block with ${text}`);
  return block;
}

/** It follows the unit's `ExecStart` and `KillMode`. */
const SYSTEMCTL = `#!/bin/sh
if [ "$1" = stop ]; then
  pid=$(cat /etc/pid) && kill "$pid" || exit 0
  while [ -S /var/lib/stadion/data/supervisor.sock ] && kill -0 "$pid"; do sleep 0.1; done
  exit 0
fi
cd /var/lib/stadion
export STADION_DATA_DIR=/var/lib/stadion/data STADION_FLAGS="$(sed 's/^STADION_FLAGS=//' /etc/default/stadion)"
setsid sh -c "exec $(sed -n 's/^ExecStart=//p' /etc/systemd/system/stadion.service)" </dev/null >/etc/journal 2>&1 &
echo $! >/etc/pid
`;

export interface ServiceHost {
  /** Where the host has an absolute path of the guide. */
  readonly path: (path: string) => string;
  /** Runs commands in a new shell. */
  readonly shell: (commands: string) => Promise<CommandResult>;
  readonly allocatorUrl: string;
  readonly untilRunning: () => Promise<void>;
}

/** Follows the guide's installation. The host is removed when the test ends. */
export async function installService(): Promise<ServiceHost> {
  const root = mkdtempSync(join(inject("runFolder"), "h-"));
  const allocatorPort = await freePort();
  const flags = [...ownPorts(), "--api-port 0 --metrics-port 0 --allocator-port", allocatorPort].join(" ");
  const path = (text: string): string =>
    text
      .replace(/\/(var\/lib\/stadion|opt\/stadion|etc|srv|usr\/local\/bin)\b/g, `${root}$&`)
      .replace("--node-address 203.0.113.7 --allocator-address 0.0.0.0", flags);
  const write = (file: string, text: string): void => writeFileSync(path(file), path(text), { mode: 0o755 });
  const folders = ["/etc/default", "/etc/tmpfiles.d", "/etc/systemd/system", "/usr/local/bin", "/srv"];
  for (const folder of [...folders, "/var/lib/stadion", "/opt/stadion/deploy/systemd"])
    mkdirSync(path(folder), { recursive: true });
  for (const name of ["dist", "node_modules"]) symlinkSync(join(ROOT, name), path(`/opt/stadion/${name}`));
  for (const name of ["stadion", "stadion.service"])
    write(`/opt/stadion/deploy/systemd/${name}`, read(`deploy/systemd/${name}`));
  write("/usr/local/bin/systemctl", SYSTEMCTL);
  write("/usr/local/bin/id", "#!/bin/sh\necho stadion\n");
  for (const name of ["useradd", "chown"]) write(`/usr/local/bin/${name}`, "#!/bin/sh\n");

  const env = { PATH: `${path("/usr/local/bin")}:/usr/bin:/bin`, npm_execpath: "" };
  const shell = (commands: string) => run("bash", ["-c", path(commands)], { env, cwd: root });
  const untilRunning = (): Promise<void> =>
    eventually(() => {
      const journal = readFileSync(path("/etc/journal"), "utf8");
      if (!journal.includes("Stadion is running")) throw new Error(journal);
    });
  onTestFinished(async () => {
    await shell("systemctl stop stadion; stadion stop --now --yes");
    killAll(processesOf(root));
  });
  await shell(blockWith("docs/guides/single-host.md", "useradd"));
  await untilRunning();
  return { path, shell, allocatorUrl: `http://127.0.0.1:${allocatorPort}`, untilRunning };
}
