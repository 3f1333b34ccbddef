/** The SDK server for one game server: a sidecar on Kubernetes, or standalone with `--local`. */
import { runSdkServer } from "./wiring/sdk-server-program.ts";

runSdkServer();
