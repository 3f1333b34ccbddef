/** Many tokens, image mappings and namespaces. */
import { NAMESPACES } from "#api/core/resources.ts";
import { changeImages } from "#operations/images.ts";
import { createToken } from "#operations/tokens.ts";
import { inParallel, record, wideName } from "../fleets.ts";
import { command, type Group, page } from "../row.ts";

export const settings: Group = {
  name: "settings",
  size: 50,
  counts: "tokens, images and namespaces",
  setUp: async ({ api, folder, size }) => {
    await inParallel(size, async (index) => {
      await api.create(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: `studio-${index}` } });
      await createToken(api, `backend-${index}`, [`studio-${index}`]);
    });
    const images = record(size, "example.com/game", (index) => ({
      command: ["/bin/echo", wideName(index)],
      cwd: folder,
    }));
    await changeImages(api, (map) => ({ ...map, ...images }));
  },
  rows: [
    command("token create lobby -n default"),
    command("token list"),
    command("token revoke lobby"),
    command("images add lobby -- echo"),
    command("images list"),
    command("images remove lobby"),
    command("get gs -A"),
    command("status"),
    ...page("overview"),
  ],
};
