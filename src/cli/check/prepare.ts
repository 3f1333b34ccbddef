/** What `stadion check` settles before it creates anything: its game's image, and whether real players could get its servers. */
import { FLEETS, GAMESERVERS } from "#api/agones/resources.ts";
import { CONFIG_MAPS } from "#api/core/resources.ts";
import { ignoring, isForbidden, isNotFound, unlessNotFound } from "#api/meta/status.ts";
import { CHECK_LABEL } from "#api/stadion/check.ts";
import type { Reader } from "#kube/client.ts";
import { StadionError } from "#operations/errors.ts";
import type { Session } from "../session.ts";

/** The chart puts it in each game namespace, since the release whose allocation keeps a check's servers apart. */
const CONFIG_MAP = "stadion-check";
/** A local cluster runs its bundled game for this name. */
const LOCAL_IMAGE = "gcr.io/agones-images/simple-game-server:check";

export interface PrepareFlags {
  readonly namespace: string;
  readonly image?: string;
  readonly yes?: boolean;
}

/** Resolves with the image. Rejects with `StadionError` if the check must not start. */
export async function prepare(session: Session, client: Reader, flags: PrepareFlags): Promise<string> {
  const { namespace, image, yes } = flags;
  if (!session.kubernetes) return image ?? LOCAL_IMAGE;
  const others = { namespace, labelSelector: `!${CHECK_LABEL}`, limit: 1 };
  const lists = await unlessNotFound(Promise.all([client.list(FLEETS, others), client.list(GAMESERVERS, others)]));
  if (!lists) throw new StadionError("Refused", "neither Stadion nor Agones is installed in this cluster");
  const configMap = await client.get(CONFIG_MAPS, namespace, CONFIG_MAP).catch(ignoring(isNotFound, isForbidden));
  if (configMap?.data?.image) return image ?? configMap.data.image;

  if (!image)
    throw new StadionError(
      "Usage",
      `cannot read the ConfigMap ${CONFIG_MAP} in namespace ${namespace}: choose a game namespace with --namespace. ` +
        "On Agones, pass this release's stadion-simple-game-server as --image",
    );
  const { terminal, interrupted } = session;
  terminal.err(
    `Warning: in namespace ${namespace}, a request that names no fleet could get one of the check's servers.`,
  );
  if (yes || lists.every(({ items }) => items.length === 0)) return image;
  const reply = await terminal.ask?.("The namespace has other games. Continue? [y/N] ", interrupted);
  if (/^y(es)?$/i.test(reply?.trim() ?? "")) return image;
  throw new StadionError(
    "Usage",
    `namespace ${namespace} has other games: choose one that has none, or add --yes if every request names its fleet`,
  );
}
