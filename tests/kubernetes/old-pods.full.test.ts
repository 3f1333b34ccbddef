/** The chart refuses an upgrade while a game Pod of 0.4.0 or earlier runs. */
import { expect, test } from "vitest";
import { Release } from "./matchmakers/release.ts";

const openRelease = await Release.startCluster();

test.each(["helm", "helm3"])(
  "%s upgrades once the oldest game Pods have ended",
  async (helm) => {
    const release = openRelease(helm);
    const apply = (object: object, ...flags: string[]) =>
      release.kubectlWithInput(["apply", "--server-side", ...flags, "--filename", "-"], JSON.stringify(object));
    const podOf = (version: string) => ({
      apiVersion: "v1",
      kind: "Pod",
      metadata: {
        namespace: "blue",
        name: `${helm}-${version}`,
        labels: { "agones.dev/role": "gameserver" },
        annotations: { "agones.dev/sdk-version": version },
      },
      spec: { serviceAccountName: "agones-sdk", containers: [{ name: "game", image: "game" }] },
    });
    await release.install([]);
    for (const version of ["0.5.0", "0.10.0", "0.11.0", "1.61.0"]) await apply(podOf(version));
    await release.install([]);

    await apply(podOf("0.4.0"));
    await expect(release.install([])).rejects.toThrow(`game server blue/${helm}-0.4.0 is from Stadion 0.4.0`);
    await apply({ ...podOf("0.4.0"), status: { phase: "Failed" } }, "--subresource=status", "--force-conflicts");
    await release.install([]);
  },
  600_000,
);
