import { defineConfig } from "vitest/config";

/** Unlike `npm test`, this uses nothing that only Linux has. On Windows, run it in Git Bash. */
export default defineConfig({ test: { include: ["tests/platforms/*.test.ts"], testTimeout: 900_000 } });
