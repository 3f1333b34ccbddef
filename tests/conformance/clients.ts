/** Games written for other clients. They show that existing games work with the SDK server, and with Stadion's SDKs. */
import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { installNodeSdk } from "./sdks/node.ts";
import { cargo, installRustSdk } from "./sdks/rust.ts";
import { SDK_SEQUENCES, SEQUENCE_NAMES, type SequenceName } from "./sequences.ts";
import { CACHE, type Command, ROOT, type Workspace } from "./workspace.ts";

interface Client {
  readonly sequences: readonly SequenceName[];
  /** Default: all modes. */
  readonly modes?: readonly string[];
  /** The program takes steps as arguments, and prints one result per line. */
  build(workspace: Workspace): Promise<Command>;
}

const FOLDER = "tests/conformance/clients";

export const CLIENTS: Readonly<Record<string, Client>> = {
  "agones-node": { sequences: SDK_SEQUENCES, build: async () => [process.execPath, join(ROOT, FOLDER, "node/npm.ts")] },
  "agones-rust": { sequences: SDK_SEQUENCES, build: buildRust },
  "openapi-python": {
    // The package has no counters, lists or players.
    sequences: ["life", "reservation"],
    build: async (w) => [await w.python(`${FOLDER}/python/requirements.txt`), join(ROOT, FOLDER, "python/client.py")],
  },
  "grpc-go": { sequences: SDK_SEQUENCES, build: buildGo },
  rest: { sequences: SEQUENCE_NAMES, build: async () => [process.execPath, join(ROOT, FOLDER, "node/rest.ts")] },
  "migrated-node": { sequences: SDK_SEQUENCES, modes: ["local mode"], build: migrateNode },
  "migrated-rust": { sequences: SDK_SEQUENCES, modes: ["local mode"], build: migrateRust },
};

/** The `agones-node` game, with only its imports changed. */
async function migrateNode(w: Workspace): Promise<Command> {
  const consumer = await installNodeSdk(w);
  const source = readFileSync(join(ROOT, FOLDER, "node/npm.ts"), "utf8");
  writeFileSync(
    join(consumer, "npm.ts"),
    source.replace(/@google-cloud\/agones-sdk|agones-sdk-1\.61/g, "@stadion/sdk"),
  );
  copyFileSync(join(ROOT, FOLDER, "node/game.ts"), join(consumer, "game.ts"));
  return [process.execPath, join(consumer, "npm.ts")];
}

/** The `agones-rust` game, with only its dependency changed. */
async function migrateRust(w: Workspace): Promise<Command> {
  await installRustSdk(w);
  const manifest = join(w.copy(`${FOLDER}/rust/client`, "client"), "Cargo.toml");
  const dependency = 'agones = { package = "stadion-sdk", path = "../crate" }';
  writeFileSync(manifest, readFileSync(manifest, "utf8").replace(/^agones = .*/m, dependency));
  copyFileSync(w.path("crate/Cargo.lock"), w.path("client/Cargo.lock"));
  await cargo(w, "client", "build");
  return [w.path("target/debug/client")];
}

/** The `agones` crate's build script needs protoc, which another crate provides. */
async function buildRust(w: Workspace): Promise<Command> {
  const cwd = w.copy(`${FOLDER}/rust`, "source");
  const env = { CARGO_TARGET_DIR: join(CACHE, "conformance", "agones-rust"), CARGO_PROFILE_DEV_DEBUG: "false" };
  const paths = await w.run(["cargo", "run", "--locked", "--package=protoc"], { cwd, env });
  const [PROTOC = "", PROTOC_INCLUDE = ""] = paths.split("\n");
  await w.run(["cargo", "build", "--locked", "--package=client"], { cwd, env: { ...env, PROTOC, PROTOC_INCLUDE } });
  return [join(env.CARGO_TARGET_DIR, "debug", "client")];
}

/** Generates the gRPC stubs from Stadion's proto files. */
export async function buildGo(w: Workspace, definitions = "agones", program = "."): Promise<Command> {
  const options = { cwd: w.copy(`${FOLDER}/go`, "source"), env: { CGO_ENABLED: "0" } };
  const protos = join(ROOT, "src", "proto");
  await w.run(["buf", "generate", protos, `--path=${join(protos, definitions)}`], options);
  await w.run(["go", "build", "-o", w.path("client"), program], options);
  return [w.path("client")];
}
