/** The declarations that define each program's flags, environment variables, `--help` and reference page. */
import { ALLOCATOR, PROCESSOR } from "../../src/bin/wiring/settings-allocation.ts";
import { HOOKS } from "../../src/bin/wiring/settings-hooks.ts";
import { CONTROLLER, EXTENSIONS, PING } from "../../src/bin/wiring/settings-kubernetes.ts";
import { NODE_SDK_SERVER } from "../../src/bin/wiring/settings-node-sdk-server.ts";
import { CONTROL_PLANE, NODE_AGENT } from "../../src/bin/wiring/settings-one-machine.ts";
import { SDK_SERVER } from "../../src/bin/wiring/settings-sdk-server.ts";

/** All programs that take settings. */
export const PROGRAMS = [
  ALLOCATOR,
  CONTROL_PLANE,
  CONTROLLER,
  EXTENSIONS,
  HOOKS,
  NODE_AGENT,
  NODE_SDK_SERVER,
  PING,
  PROCESSOR,
  SDK_SERVER,
] as const;

/** Only Stadion starts these, and a user has no way to pass them a flag or variable. */
const INTERNAL: readonly object[] = [CONTROL_PLANE, HOOKS, NODE_AGENT, NODE_SDK_SERVER];

/** The programs that have an `env` value in the chart. */
export const COMPONENTS = PROGRAMS.filter((program) => program !== SDK_SERVER && !INTERNAL.includes(program));
