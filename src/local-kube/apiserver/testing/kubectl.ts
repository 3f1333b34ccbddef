/** Runs the real kubectl against a test server. */
import { type ExecFileException, execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect } from "vitest";
import { stringifyJson } from "#api/meta/json.ts";
import { type HttpListener, listenTls, openHttpListener, TOKEN } from "./http-listener.ts";
import type { TestOptions } from "./test-server.ts";

const KUBECTL = "/usr/bin/kubectl";

/** Tests that need it are skipped where it is not installed. */
export const hasKubectl: boolean = existsSync(KUBECTL);

export interface KubectlResult {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

export interface KubectlCluster {
  readonly listener: HttpListener;
  /** Runs a command whose arguments are separated by single spaces. `input` is a manifest for standard input. */
  readonly kubectl: (command: string, input?: object) => Promise<KubectlResult>;
  /** Runs a command that must succeed, and returns its standard output. */
  readonly ok: (command: string, input?: object) => Promise<string>;
}

/** Starts a server that stops when the test ends. */
export async function openCluster(options: TestOptions = {}): Promise<KubectlCluster> {
  const listener = await openHttpListener(options);
  const kubeconfig = join(listener.folder, "kubeconfig");
  const named = (name: string, value: object) => [{ name: "stadion", [name]: value }];
  const config = {
    apiVersion: "v1",
    kind: "Config",
    clusters: named("cluster", await listenTls(listener)),
    users: named("user", { token: TOKEN }),
    contexts: named("context", { cluster: "stadion", user: "stadion" }),
    "current-context": "stadion",
  };
  await writeFile(kubeconfig, stringifyJson(config));
  const kubectl = (command: string, input?: object): Promise<KubectlResult> =>
    new Promise((resolve) => {
      const args = ["--kubeconfig", kubeconfig, "--cache-dir", join(listener.folder, "cache"), ...command.split(" ")];
      const child = execFile(KUBECTL, args, { timeout: 15_000 }, (error: ExecFileException | null, out, err) =>
        resolve({ code: error ? Number(error.code ?? -1) : 0, out, err }),
      );
      child.stdin?.end(input && stringifyJson(input));
    });
  const ok = async (command: string, input?: object): Promise<string> => {
    const result = await kubectl(command, input);
    expect(result, `${command}: ${result.err}`).toMatchObject({ code: 0 });
    return result.out;
  };
  return { listener, kubectl, ok };
}
