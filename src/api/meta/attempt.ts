/** The function's result, or `undefined` if it throws. For input whose exact fault does not matter. */
export function attempt<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
