import type { VNode } from "preact";

const CIRCLE = "M12 3a9 9 0 1 0 0 18 9 9 0 0 0 0-18z";

const PATHS = {
  logo: "M9 5h6a7 7 0 0 1 0 14H9A7 7 0 0 1 9 5zM9 12h6",
  overview: "M4 4h6v8H4zM14 4h6v4h-6zM14 12h6v8h-6zM4 16h6v4H4z",
  fleets: "M12 3 3 8l9 5 9-5zM3 12l9 5 9-5M3 16l9 5 9-5",
  matches: "M5 21V4M5 5h14l-3 4.5 3 4.5H5",
  servers: "M3 4h18v6H3zM3 14h18v6H3zM7 7h.1M7 17h.1",
  clock: `${CIRCLE}M12 7v5l3 2`,
  allocate: "M13 3 5 14h6v7l8-11h-6z",
  search: "M10.5 4a6.5 6.5 0 1 0 0 13 6.5 6.5 0 0 0 0-13zM15.5 15.5 20 20",
  theme: "M10 4a8.3 8.3 0 1 0 10 10A7.4 7.4 0 0 1 10 4z",
  copy: "M9 9h11v11H9zM5 15H4V4h11v1",
  success: `${CIRCLE}M8 12l3 3 5-6`,
  warning: "M12 4 2 20h20zM12 10v4M12 17h.1",
  error: `${CIRCLE}M9 9l6 6M15 9l-6 6`,
  info: `${CIRCLE}M12 11v5M12 8h.1`,
  lock: "M5 11h14v9H5zM8 11V8a4 4 0 0 1 8 0v3",
  close: "M7 7l10 10M17 7 7 17",
} as const;

export type IconName = keyof typeof PATHS;

export const Icon = ({ name }: { name: IconName }): VNode => (
  <svg class="icon" viewBox="0 0 24 24" aria-hidden="true">
    <path d={PATHS[name]} />
  </svg>
);
