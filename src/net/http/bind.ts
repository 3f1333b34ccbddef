/** The steps of listening that `listen.ts` and `early-port.ts` share. */
import { once } from "node:events";
import type { ListenOptions, Server } from "node:net";

/** `localhost` means 127.0.0.1 first, whatever the name resolves to. */
export const firstAddress = (options: ListenOptions): ListenOptions =>
  options.host === "localhost" ? { ...options, host: "127.0.0.1" } : options;

/** Listens at an address, or on another server's socket. Later errors concern a single connection, as when too many files are open. */
export async function bind(server: Server, place: ListenOptions | Server): Promise<void> {
  await once(server.listen(place), "listening");
  server.on("error", () => {});
}
