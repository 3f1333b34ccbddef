/** An allocation's plugin without WebAssembly, which gives each caller one of a server's three sessions. */
import type { CallPlugin } from "#allocation/write/run-plugin.ts";
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";
import type { WasmAction } from "#api/allocation/wasm.ts";
import { serverOf } from "./allocation.ts";

/** For requests whose plugin is replaced, so nothing is downloaded. */
export const WASM: WasmAction = {
  function: "allocate",
  from: { url: { url: "http://plugins.invalid/sessions.wasm" } },
};

export function sessionServer(name: string, annotations: Readonly<Record<string, string>> = {}): GameServer {
  const server = serverOf(name, { lists: { free: { capacity: 3n, values: ["1", "2", "3"] } } });
  return { ...server, metadata: { ...server.metadata, annotations } };
}

/** Moves the first value of the list `free` to the annotation `session`. */
export const takeSession: CallPlugin = async (_, input) => {
  const server = JSON.parse(input);
  server.metadata.annotations.session = server.status.lists.free.values.shift();
  return JSON.stringify(server);
};
