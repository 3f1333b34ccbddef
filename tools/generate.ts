/** `npm run generate -- NAME [--verify]`: rewrites one group of generated files. `--verify` only reports stale files. */
import { dispatch } from "./dispatch.ts";

await dispatch("generate", {
  chart: () => import("./generate-chart.ts"),
  comparison: () => import("./generate-comparison.ts"),
  kinds: () => import("./generate-kinds.ts"),
  kubernetes: () => import("./generate-kubernetes-tables.ts"),
  proto: () => import("./generate-proto.ts"),
  reference: () => import("./generate-reference.ts"),
});
