/** The state of a request that changes the cluster. */
import { createContext } from "preact";
import { useState } from "preact/hooks";
import type { ApiError } from "./api.ts";

/** True while the page shows the last known state. Nothing may be changed from there. */
export const Stale = createContext(false);
export const STALE_HINT = "Unavailable until the page has reconnected";

const OVERDUE_MS = 8000;

const NO_ANSWER = "The dashboard process did not answer, so the result is unknown. Check it before you try again.";

export interface WriteState<T> {
  /** `Overdue` is still waiting, and may take effect at any time. */
  readonly phase?: "Waiting" | "Overdue";
  readonly value?: T;
  readonly error?: string;
  /** It may have taken effect, or may still do so. */
  readonly isUnknown?: boolean;
}

/** A request that has been sent cannot be taken back, so a slow one is never given up. */
export function useWrite<T>(): [WriteState<T>, (write: () => Promise<T>) => Promise<boolean>, () => void] {
  const [state, setState] = useState<WriteState<T>>({});
  const send = async (write: () => Promise<T>): Promise<boolean> => {
    setState({ phase: "Waiting" });
    const timer = setTimeout(() => setState({ phase: "Overdue", isUnknown: true }), OVERDUE_MS);
    try {
      setState({ value: await write() });
      return true;
    } catch (error) {
      const { status, message } = error as Partial<ApiError>;
      setState({ error: status === 0 ? NO_ANSWER : message, isUnknown: status === 0 || status === 503 });
      return false;
    } finally {
      clearTimeout(timer);
    }
  };
  return [state, send, () => setState({})];
}
