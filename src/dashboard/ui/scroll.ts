/** The browser cannot restore the scroll position itself, because a page has no height until its first frame arrives. */
import { useLayoutEffect, useRef } from "preact/hooks";
import type { Route } from "./route.ts";

/** A new subject starts at the top. After Back or Forward, the page returns to its position once it is loaded. */
export function useScroll(route: Route, subject: string, isLoaded: boolean): void {
  const target = useRef<number>(undefined);
  useLayoutEffect(() => {
    history.scrollRestoration = "manual";
    const positions = new Map<string, number>();
    let entry = entryId();
    const leave = (): void => {
      positions.set(entry, target.current ?? scrollY);
      entry = entryId();
      target.current = positions.get(entry);
    };
    // This event precedes `hashchange`, so the old page is still shown.
    addEventListener("popstate", leave);
    return () => removeEventListener("popstate", leave);
  }, []);
  useLayoutEffect(() => void scrollTo(0, 0), [subject]);
  useLayoutEffect(() => {
    if (!isLoaded || target.current === undefined) return;
    scrollTo(0, target.current);
    target.current = undefined;
  }, [route, isLoaded]);
}

/** Identifies the current entry of the browser's history. */
export function entryId(): string {
  if (history.state === null) history.replaceState(String(Math.random()), "");
  return history.state;
}
