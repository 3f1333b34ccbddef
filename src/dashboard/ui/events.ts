/** Reads server-sent events. Each replaces the one before, so `onData` gets only the last that a piece of text completes. */
export function latestEvents(onData: (data: string) => void): (text: string) => void {
  let partial = "";
  return (text) => {
    const events = (partial + text).split("\n\n");
    partial = events.pop() ?? "";
    const latest = events.findLast((event) => event.startsWith("data: "));
    if (latest) onData(latest.slice("data: ".length));
  };
}
