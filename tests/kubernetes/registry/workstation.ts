/** A user's shell with Docker's or Podman's command, beside a private registry. All settings and credentials are in a temporary folder. */
import { cpSync, mkdirSync, mkdtempDisposableSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ROOT } from "#tests/conformance/workspace.ts";
import { type CommandResult, Program } from "#tests/process-harness/program.ts";
import type { Sandbox } from "../pod-cluster/sandbox.ts";
import { baseImageCommand, goImageCommand } from "./base-image.ts";
import {
  MIRROR_HOST,
  PASSWORD,
  PRIVATE_HOST,
  serveNpmCache,
  startMirror,
  startPrivateRegistry,
  USER,
} from "./servers.ts";
import { FOLDERS } from "./tools.ts";

export const REGISTRY = `${PRIVATE_HOST}/games`;

type Variables = Readonly<Record<string, string>>;

/** The part of an OCI image configuration that the tests read. */
interface PlatformImage {
  readonly config: {
    readonly User: string;
    readonly Env: readonly string[];
    readonly Entrypoint: readonly string[];
    readonly Cmd?: readonly string[];
  };
  readonly rootfs: { readonly diff_ids: readonly string[] };
}

/** An image in a registry, by platform. */
export const inspect = async ({ sh }: Workstation, name: string): Promise<Record<string, PlatformImage>> =>
  JSON.parse(await sh(`docker buildx imagetools inspect ${name} --format '{{json .Image}}'`));

export interface Workstation {
  readonly folder: string;
  /** Runs a script in the repository's root, with the variables that the install guide asks for. It stops at the first failure. */
  attempt(script: string, variables?: Variables): Promise<CommandResult>;
  /** Like `attempt`, but resolves with standard output, and rejects if the script fails. */
  sh(script: string, variables?: Variables): Promise<string>;
  /** Variables that replace Docker with Podman. */
  readonly withPodman: Variables;
}

/** `stack` receives everything that must be stopped or removed. */
export async function startWorkstation(sandbox: Sandbox, stack: AsyncDisposableStack): Promise<Workstation> {
  const folder = stack.use(mkdtempDisposableSync(join(tmpdir(), "stadion-registry-"))).path;
  const common = {
    REGISTRY,
    REGISTRY_USER: USER,
    REGISTRY_PASSWORD: PASSWORD,
    SSL_CERT_FILE: sandbox.path("pki", "ca.crt"),
    HELM_CONFIG_HOME: join(folder, "helm"),
    HELM_CACHE_HOME: join(folder, "helm-cache"),
    npm_config_update_notifier: "false",
  };
  stack.use(await startMirror(folder));
  stack.use(await startPrivateRegistry(folder, sandbox));
  const docker = await startBuildKit(folder, common, stack);
  const attempt: Workstation["attempt"] = (script, variables) =>
    new Program("bash", ["-e", "-o", "pipefail", "-c", script], {
      cwd: ROOT,
      env: { ...common, ...docker, ...variables },
    }).ended;
  const sh: Workstation["sh"] = async (script, variables) => {
    const { code, out, err } = await attempt(script, variables);
    if (code !== 0) throw new Error(`${script}\nexited with status ${code}:\n${err.slice(-5000)}${out}`);
    return out;
  };
  return { folder, attempt, sh, withPodman: configurePodman(folder) };
}

/** Provides the base images and the npm packages that Stadion's own Dockerfile needs. */
export async function mirrorDependencies({ folder, sh }: Workstation, stack: AsyncDisposableStack): Promise<void> {
  const npm = stack.use(await serveNpmCache());
  await sh(baseImageCommand(join(folder, "base"), npm.url));
  await sh(goImageCommand(join(folder, "go")));
}

/** Docker's command uses this BuildKit as a remote builder, so no Docker Engine is needed. */
async function startBuildKit(folder: string, env: Variables, stack: AsyncDisposableStack): Promise<Variables> {
  const [config, address] = [join(folder, "buildkitd.toml"), `unix://${join(folder, "buildkitd.sock")}`];
  writeFileSync(
    config,
    `root = "${join(folder, "buildkit")}"
grpc.address = ["${address}"]
otel.socketPath = "${join(folder, "otel.sock")}"
worker.oci.networkMode = "host"
worker.containerd.enabled = false
registry."docker.io".mirrors = ["${MIRROR_HOST}"]
registry."${MIRROR_HOST}".http = true
`,
  );
  const daemon = stack.use(new Program(join(FOLDERS.buildkit, "buildkitd"), [`--config=${config}`], { env }));
  await daemon.prints(/running server on/);
  const DOCKER_CONFIG = join(folder, "docker");
  mkdirSync(join(DOCKER_CONFIG, "cli-plugins"), { recursive: true });
  symlinkSync(join(FOLDERS.docker, "bin", "docker-buildx"), join(DOCKER_CONFIG, "cli-plugins", "docker-buildx"));
  const variables = {
    DOCKER_CONFIG,
    // Nothing listens there, so this machine's own Docker Engine is never used.
    DOCKER_HOST: `unix://${join(folder, "docker.sock")}`,
    PATH: `${join(FOLDERS.docker, "bin")}:${process.env.PATH}`,
  };
  const create = ["buildx", "create", "--use", "--driver=remote", address];
  const { code, err } = await new Program("docker", create, { env: variables }).ended;
  if (code !== 0) throw new Error(err);
  return variables;
}

function configurePodman(folder: string): Variables {
  const home = join(folder, "podman");
  const settings = join(home, ".config", "containers");
  const prefix = (path: string): string => join(FOLDERS.podman, path);
  cpSync(prefix("etc/containers/policy.json"), join(settings, "policy.json"));
  const file = (name: string, text: string): string => {
    writeFileSync(join(settings, name), text);
    return join(settings, name);
  };
  file("registries.conf", `[[registry]]\nprefix = "docker.io"\nlocation = "${MIRROR_HOST}"\ninsecure = true\n`);
  // As the package podman-docker does. It also hides this machine's own Docker.
  mkdirSync(join(home, "bin"));
  for (const name of ["podman", "docker"]) symlinkSync(prefix("bin/podman"), join(home, "bin", name));
  return {
    HOME: home,
    PODMAN_IGNORE_CGROUPSV1_WARNING: "true",
    PATH: `${join(home, "bin")}:${process.env.PATH}`,
    DOCKER_CONFIG: home,
    REGISTRY_AUTH_FILE: join(home, "auth.json"),
    HELM_CONFIG_HOME: join(home, "helm"),
    CONTAINERS_CONF: file(
      "containers.conf",
      `[containers]
netns = "host"
# Without CAP_SYS_RESOURCE, runc fails on the higher default limits.
default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]
[engine]
cgroup_manager = "cgroupfs"
events_logger = "none"
lock_type = "file"
runtime = "runc"
tmp_dir = "${join(home, "tmp")}"
conmon_path = ["${prefix("bin/conmon")}"]
helper_binaries_dir = ["${prefix("lib/podman")}"]
`,
    ),
    CONTAINERS_STORAGE_CONF: file(
      "storage.conf",
      `[storage]
driver = "overlay"
graphroot = "${join(home, "storage")}"
runroot = "${join(home, "run")}"
options.overlay.skip_mount_home = "true"
`,
    ),
  };
}
