/** The mark that Stadion's SDK server leaves with each write. */
import type { GameServer } from "#api/agones/gameserver/gameserver.ts";

/**
 * `WRITER.SERIAL` of the last SDK write. After a lost response or a restart it shows which changes were applied, so
 * that none is applied twice.
 */
export const SDK_WRITE_ANNOTATION = "stadion.dev/sdk-write";

/** Starts the ID of every writer that handles held seats, so that announcing this costs no write. */
export const SEATS_WRITER_PREFIX = "2-";

/** Undefined if no SDK server of Stadion has written to the server. */
export function lastSdkWrite({
  metadata,
}: GameServer): { readonly writer: string; readonly serial: number } | undefined {
  const [, writer, serial] = /^(.*)\.(\d+)$/.exec(metadata.annotations?.[SDK_WRITE_ANNOTATION] ?? "") ?? [];
  return writer === undefined ? undefined : { writer, serial: Number(serial) };
}
