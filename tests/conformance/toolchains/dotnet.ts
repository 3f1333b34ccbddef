/** Builds and checks C# code without a NuGet registry. */
import { existsSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { CACHE, type Environment, ROOT, type Workspace } from "../workspace.ts";

const INSTALLED = join(CACHE, "dotnet", "lib", "dotnet", "dotnet");
export const DOTNET: string = existsSync(INSTALLED) ? INSTALLED : "dotnet";
export const DOTNET_ENV: Environment = {
  DOTNET_CLI_TELEMETRY_OPTOUT: "1",
  DOTNET_CLI_WORKLOAD_UPDATE_NOTIFY_DISABLE: "true",
  DOTNET_EnableDiagnostics: "0",
  DOTNET_GENERATE_ASPNET_CERTIFICATE: "false",
  DOTNET_NOLOGO: "1",
  DOTNET_SYSTEM_GLOBALIZATION_INVARIANT: "1",
  // Profiling costs short-lived compilers more than it gains.
  DOTNET_TieredPGO: "0",
};

const NUGET_CONFIG = "<configuration><packageSources><clear /></packageSources></configuration>";

/** Runs `dotnet build` or `dotnet pack`. Compiler and analyzer warnings fail it, and no build server stays behind. */
export async function msbuild(workspace: Workspace, ...args: readonly string[]): Promise<void> {
  writeFileSync(workspace.path("nuget.config"), NUGET_CONFIG);
  const flags = [
    "--configuration",
    "Release",
    "--artifacts-path",
    workspace.path("artifacts"),
    "--disable-build-servers",
  ];
  await workspace.run([DOTNET, ...args, ...flags, "-maxcpucount:1", "-warnaserror", "-p:NuGetAudit=false"], {
    env: { ...DOTNET_ENV, NUGET_PACKAGES: workspace.path("nuget") },
  });
}

export const packCsharp = (workspace: Workspace, ...flags: readonly string[]): Promise<void> =>
  packNuget(workspace, "sdks/csharp", ...flags);

export async function packNuget(workspace: Workspace, source: string, ...flags: readonly string[]): Promise<void> {
  await msbuild(workspace, "pack", workspace.copy(source, "package"), "--output", "feed", ...flags);
  // NuGet would otherwise keep using an earlier build with the same version.
  for (const id of ["stadion.sdk", "stadion.client"])
    rmSync(workspace.path("nuget", id), { recursive: true, force: true });
}

/** Builds a project against the package from `packNuget`, and returns the path of its assembly. */
export async function buildConsumer(
  workspace: Workspace,
  source: string,
  name: string,
  ...flags: readonly string[]
): Promise<string> {
  const output = workspace.path("bin", name);
  const project = workspace.copy(source, name);
  await msbuild(
    workspace,
    "build",
    project,
    "--source",
    workspace.path("feed"),
    "--output",
    output,
    "-p:RunAnalyzers=false",
    ...flags,
  );
  return join(output, `${name}.dll`);
}

export async function checkCsharpFormat(workspace: Workspace, ...folders: readonly string[]): Promise<void> {
  for (const folder of folders)
    await workspace.run([DOTNET, "format", "whitespace", join(ROOT, folder), "--folder", "--verify-no-changes"], {
      env: DOTNET_ENV,
    });
}
