/** Numbers and times as the page shows them. */
export const formatNumber: (value: number | bigint) => string = new Intl.NumberFormat("en").format;

export const formatTime: (time: number) => string = new Intl.DateTimeFormat("en", {
  timeStyle: "medium",
  hourCycle: "h23",
}).format;

export const formatMinute: (time: number) => string = new Intl.DateTimeFormat("en", {
  timeStyle: "short",
  hourCycle: "h23",
}).format;

const DATE_TIME = new Intl.DateTimeFormat("en", { dateStyle: "medium", timeStyle: "medium", hourCycle: "h23" });

export const formatDateTime: (time: number) => string = DATE_TIME.format;

export const formatPeriod = (from: number, to: number): string => DATE_TIME.formatRange(from, to);

export const plural = (count: number, one: string, many = `${one}s`): string =>
  `${formatNumber(count)} ${count === 1 ? one : many}`;

export function formatDuration(ms: number): string {
  const seconds = Math.max(0, Math.floor(ms / 1000));
  const minutes = Math.floor(seconds / 60);
  const hours = Math.floor(minutes / 60);
  if (minutes === 0) return `${seconds}s`;
  if (hours === 0) return `${minutes}m ${seconds % 60}s`;
  return hours < 24 ? `${hours}h ${minutes % 60}m` : `${Math.floor(hours / 24)}d ${hours % 24}h`;
}
