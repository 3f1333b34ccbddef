/** Entry point of the process that `start()` spawns. Its one argument is the temporary data folder. */
import { findInstallation } from "#local/installation.ts";
import { userPath } from "#local/user-path.ts";
import packageJson from "../../package.json" with { type: "json" };
import { ClusterHost } from "./host.ts";
import { decode, encode, type HostRequest, withinLimit } from "./protocol.ts";

const [, , dataDir] = process.argv;
if (dataDir === undefined || !process.send) throw new Error("this program is internal to start()");

const host = new ClusterHost({
  installation: findInstallation(packageJson.version),
  dataDir,
  env: { ...process.env, PATH: userPath(process.env.PATH ?? "") },
});
process.on("message", async (text: string) => {
  const response = await host.handle(decode<HostRequest>(text));
  process.send?.(encode(withinLimit(response)), undefined, undefined, () => {});
});
if (process.connected)
  await new Promise((resolve) => {
    for (const event of ["disconnect", "SIGINT", "SIGTERM", "SIGHUP"]) process.on(event, resolve);
  });
await host.stop();
process.exit(0);
