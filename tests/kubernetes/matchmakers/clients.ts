/** Matchmakers in Go, Python, Java and Node.js, each with its language's default TLS settings. */
import { createPrivateKey } from "node:crypto";
import { copyFileSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { expect } from "vitest";
import { buildGo } from "#tests/conformance/clients.ts";
import { type Command, Workspace } from "#tests/conformance/workspace.ts";
import { type ClientTls, GrpcClient, postAllocation } from "#tests/process-harness/allocator-clients.ts";

export type Credentials = Required<ClientTls>;

/** The name of the server that the test allocators return. */
export const SERVER_NAME = "arena";

const workspace = new Workspace("matchmakers");

async function buildPython(): Promise<Command> {
  const python = await workspace.python("tests/kubernetes/matchmakers/python/requirements.txt");
  return [python, join(import.meta.dirname, "python/allocate.py")];
}

/** Runs Maven, unless it has succeeded for the current pom.xml. */
async function installJars(): Promise<void> {
  const [pom, installed] = [join(import.meta.dirname, "java/pom.xml"), workspace.path("java-pom.xml")];
  if (existsSync(installed) && readFileSync(installed).equals(readFileSync(pom))) return;
  rmSync(workspace.path("jars"), { recursive: true, force: true });
  const goals = ["enforcer:enforce", "dependency:copy-dependencies"];
  await workspace.run(["mvn", "--batch-mode", "--file", pom, ...goals, `-DoutputDirectory=${workspace.path("jars")}`]);
  copyFileSync(pom, installed);
}

async function buildJava(): Promise<Command> {
  await installJars();
  const classPath = ["-cp", [workspace.path("classes"), workspace.path("jars/*")].join(delimiter)];
  await workspace.run(["javac", ...classPath, "-d", "classes", join(import.meta.dirname, "java/Allocate.java")]);
  return ["java", "-XX:TieredStopAtLevel=1", ...classPath, "Allocate"];
}

/** Builds the clients. Resolves with a function that asserts that all of them can allocate. */
export async function buildMatchmakers(): Promise<(port: number, credentials: Credentials) => Promise<void>> {
  const [go, python, java] = await Promise.all([
    buildGo(workspace, "allocation/allocation.proto", "./allocate"),
    buildPython(),
    buildJava(),
  ]);
  return async (port, tls) => {
    const folder = mkdtempSync(workspace.path("credentials-"));
    // Java reads only PKCS #8, and Helm generates PKCS #1.
    const pkcs8 = createPrivateKey(tls.key).export({ type: "pkcs8", format: "pem" });
    const files = { "ca.crt": tls.ca, "client.crt": tls.certificate, "client.key": tls.key, "client.pkcs8.key": pkcs8 };
    for (const [name, pem] of Object.entries(files)) writeFileSync(join(folder, name), pem);
    const run = (command: Command) => workspace.run([...command, `127.0.0.1:${port}`, folder]).catch(String);
    const outputs = await Promise.all([go, python, java].map(run));
    rmSync(folder, { recursive: true });
    const twice = `${SERVER_NAME}\n${SERVER_NAME}\n`;
    expect({ go: outputs[0], python: outputs[1], java: outputs[2], node: await allocates(port, tls) }).toEqual({
      // The last call has no certificate.
      go: expect.stringMatching(/^SERVING\nOK .*\nUnavailable /s),
      python: twice,
      java: twice,
      node: true,
    });
  };
}

/** Whether Node.js can allocate on new connections. gRPC and REST must agree. */
export async function allocates(port: number, tls: Credentials): Promise<boolean> {
  using grpc = new GrpcClient(port, tls);
  const results = await Promise.allSettled([
    grpc.allocate(),
    postAllocation(port, undefined, { tls }).then(({ body }) => body),
  ]);
  const [overGrpc, overRest] = results.map(
    (each) => each.status === "fulfilled" && each.value.gameServerName === SERVER_NAME,
  );
  expect(overRest).toBe(overGrpc);
  return overGrpc === true;
}
