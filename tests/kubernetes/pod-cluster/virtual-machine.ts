/** Runs a worker under QEMU, with a kernel of its own that has only cgroup v2. The CPU is emulated, so KVM is not needed. */
import { execFileSync } from "node:child_process";
import { cpSync, existsSync, globSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { onPath } from "#tests/process-harness/on-path.ts";
import { executableFiles } from "../../../tools/images/images.ts";
import { otherTool, tool } from "../../../tools/kubernetes-tools.ts";
import { fill, folderFor } from "../registry/tools.ts";
import { cpuProcessList, createCgroup } from "./cgroups.ts";
import { retry } from "./commands.ts";
import { Machine } from "./machine.ts";
import { CNI_FOLDER, startContainerd, startKubelet, startKubeProxy } from "./node-daemons.ts";
import { kubectl } from "./node-sdk.ts";
import type { Sandbox } from "./sandbox.ts";
import type { Worker } from "./worker.ts";

const QEMU = "qemu-system-x86_64";
/** It has NVMe and ext4 built in, so it boots without an initial RAM disk. */
const KERNEL_PACKAGE = "linux-image-cloud-amd64";
const KERNEL = folderFor("kernel", KERNEL_PACKAGE);
const BOOT_TIMEOUT_MS = 360_000;
const IPTABLES_EXTENSIONS = "/usr/lib/x86_64-linux-gnu/xtables";

const missingPrograms = (): string[] => [QEMU, "busybox", "mkfs.ext4", "apt-get"].filter((name) => !onPath(name));

/** What this machine lacks to run a virtual machine. */
export function missingForVirtualMachine(): readonly string[] {
  return [
    ...(process.arch === "x64" ? [] : ["an amd64 CPU"]),
    ...missingPrograms(),
    ...(existsSync(KERNEL) ? [] : [`Debian's ${KERNEL_PACKAGE} in ${KERNEL}`]),
  ];
}

/** Unpacks the kernel into the cache, if this machine can run it. It must run outside the cluster's network. */
export function installKernel(): void {
  if (missingPrograms().length > 0) return;
  try {
    fill(KERNEL, (run, folder) => {
      const dependencies = execFileSync("apt-cache", ["depends", KERNEL_PACKAGE], { encoding: "utf8" });
      run("apt-get", "download", /Depends: (linux-image-\S+)/.exec(dependencies)?.[1] ?? KERNEL_PACKAGE);
      run("dpkg-deb", "--extract", ...globSync(join(folder, "*.deb")), ".");
      run("busybox", "depmod", "-b", folder, ...readdirSync(join(folder, "lib/modules")));
    });
  } catch (error) {
    console.error(`${KERNEL_PACKAGE} could not be installed: ${error}`);
  }
}

/** A virtual machine before its boot. `exec` only adds a command to the script that it will run. */
class Guest extends Machine {
  readonly folder: string;
  readonly cgroup = "/";
  readonly nodeName: string;
  readonly address: string;
  readonly podCidr: string;
  script = "";

  constructor(worker: Worker) {
    super();
    this.folder = worker.folder;
    this.nodeName = worker.nodeName;
    this.address = worker.address;
    this.podCidr = worker.podCidr;
  }

  exec(...command: readonly string[]): string {
    this.script += `${command.map((word) => `'${word.replaceAll("'", "'\\''")}'`).join(" ")}\n`;
    return "";
  }
}

/**
 * Replaces a worker that has no Pods with a virtual machine of the same name, address and images, and waits until it is Ready.
 * Afterwards, the worker can only be killed or destroyed. Its console and logs are in logs/console.log.
 */
export async function moveToVirtualMachine(sandbox: Sandbox, worker: Worker): Promise<void> {
  const { nodeName, address, folder } = worker;
  const root = worker.path("root");
  // Images take far longer to unpack under emulation.
  mkdirSync(join(root, "var/lib"), { recursive: true });
  // containerd may still be deleting what the imports left behind.
  await retry(async () => {
    rmSync(join(root, "var/lib/containerd"), { recursive: true, force: true });
    worker.exec("cp", "--archive", "/var/lib/containerd", join(root, "var/lib"));
  }, 60_000);
  await worker.kill();
  await kubectl(sandbox, ["delete", "node", nodeName]);
  addPrograms(root);
  addConfiguration(root, sandbox, new Guest(worker));
  execFileSync("mkfs.ext4", ["-q", "-O", "^has_journal", "-d", root, worker.path("disk"), "4G"]);
  rmSync(root, { recursive: true });

  const kernelFlags = [
    "root=/dev/nvme0n1 rootwait rw init=/init console=ttyS0 panic=-1 cgroup_no_v1=all",
    // These save time under emulation.
    "mitigations=off norandmaps init_on_alloc=0 cryptomgr.notests",
    `ADDRESS=${address} GATEWAY=${sandbox.address} FOLDER=${folder}`,
  ];
  const options = {
    accel: "tcg",
    // It has no AVX, which is slow to emulate.
    cpu: "Nehalem",
    smp: "1",
    m: "3G",
    display: "none",
    kernel: globSync(join(KERNEL, "boot", "vmlinuz-*")).join(),
    append: kernelFlags.join(" "),
    drive: `id=disk,if=none,format=raw,cache=unsafe,file=${worker.path("disk")}`,
    serial: `file:${worker.path("logs", "console.log")}`,
    // `Worker.kill` removes the link and the process by these two names.
    nic: `tap,model=virtio-net-pci,script=no,downscript=no,ifname=${nodeName}`,
    pidfile: worker.path("init.pid"),
    device: "nvme,drive=disk,serial=disk",
  };
  const flags = Object.entries(options).flatMap(([name, value]) => [`-${name}`, value]);
  sandbox.exec(QEMU, "-nodefaults", "-no-reboot", "-daemonize", ...flags);
  // Its Pods get the same share of the CPU as those of other workers.
  createCgroup(worker.cgroup);
  sandbox.exec("sh", "-c", 'cat "$0" >"$1"', options.pidfile, cpuProcessList(worker.cgroup));
  joinBridge(sandbox, nodeName);
  const ready = ["wait", `node/${nodeName}`, "--for=condition=Ready"];
  await retry(async () => worker.running && (await kubectl(sandbox, ready)), BOOT_TIMEOUT_MS).catch((cause) => {
    throw new Error(`${nodeName} is not Ready: ${consoleEnd(worker)}`, { cause });
  });
  if (!worker.running) throw new Error(`${nodeName} has stopped: ${consoleEnd(worker)}`);
}

function joinBridge(sandbox: Sandbox, link: string): void {
  const ip = (command: string): string => sandbox.exec("ip", ...command.split(" "));
  // A bridge goes down when it loses its last port, and later tests use the same cluster.
  if (!ip("link show master node0").includes("spare0")) {
    ip("link add spare0 up master node0 type veth peer name spare1");
    ip("link set spare1 up");
  }
  ip(`link set ${link} master node0 up`);
}

const consoleEnd = (worker: Worker): string => readFileSync(worker.path("logs", "console.log"), "utf8").slice(-5000);

/** Copies this machine's programs, with their libraries, and the kernel's modules. */
function addPrograms(root: string): void {
  const onHost = ["containerd", "containerd-shim-runc-v2", "runc", "catatonit", "mount", "umount"]
    .concat(["iptables", "iptables-save", "iptables-restore"])
    .map((name) => otherTool(name) ?? onPath(name) ?? name);
  const plugins = ["bridge", "host-local", "loopback", "portmap"].map((name) => `${CNI_FOLDER}/${name}`);
  const files = [
    executableFiles(onPath("busybox") ?? "", "/bin/busybox"),
    ...[...onHost, tool("kubelet"), tool("kube-proxy")].map((file) =>
      executableFiles(file, `/usr/bin/${basename(file)}`),
    ),
    ...plugins.map((file) => executableFiles(file, file)),
    // For its libraries, which iptables itself does not need.
    executableFiles(`${IPTABLES_EXTENSIONS}/libxt_statistic.so`, `${IPTABLES_EXTENSIONS}/libxt_statistic.so`),
  ];
  for (const [path, content] of files.flatMap((each) => [...each])) {
    mkdirSync(join(root, dirname(path)), { recursive: true });
    writeFileSync(join(root, path), content, { mode: 0o755 });
  }
  copy(root, [IPTABLES_EXTENSIONS, "/etc/protocols"]);
  cpSync(join(KERNEL, "lib/modules"), join(root, "lib/modules"), { recursive: true });
  cpSync(join(import.meta.dirname, "virtual-machine.sh"), join(root, "init"));
}

function addConfiguration(root: string, sandbox: Sandbox, guest: Guest): void {
  startContainerd(guest);
  startKubelet(guest, sandbox);
  startKubeProxy(guest, sandbox);
  writeFileSync(guest.path("daemons.sh"), guest.script);
  const own = ["cni", "containerd.toml", "kubelet.json", "daemons.sh"].map((name) => guest.path(name));
  copy(root, [...own, sandbox.path("kubeconfig"), sandbox.path("pki", "ca.crt")]);
  mkdirSync(join(root, guest.path("logs")));
}

/** The files keep their paths. */
function copy(root: string, paths: readonly string[]): void {
  for (const path of paths) cpSync(path, join(root, path), { recursive: true, verbatimSymlinks: true });
}
