/** A live update may remove the control that has the focus, as Abort goes once it has worked. */
import { useLayoutEffect } from "preact/hooks";

/** Moves the focus to the nearest card that is left, or else to the page's content, so that the keyboard continues from there. */
export function useKeptFocus(): void {
  useLayoutEffect(() => {
    let focused: Element | undefined;
    let around: readonly HTMLElement[] = [];
    const remember = (event: FocusEvent): void => {
      // A dialog gives the focus back to its button, unless that has gone.
      if ((event.target as Element).closest("dialog")) return;
      focused = event.target as Element;
      around = event.composedPath().filter((each): each is HTMLElement => (each as Element).matches?.(".card, main"));
    };
    const observer = new MutationObserver(() => {
      if (focused?.isConnected !== false || document.activeElement !== document.body) return;
      const nearest = around.find(({ isConnected }) => isConnected);
      nearest?.setAttribute("tabindex", "-1");
      nearest?.focus({ preventScroll: true });
    });
    observer.observe(document.body, { childList: true, subtree: true });
    addEventListener("focusin", remember);
    return () => {
      observer.disconnect();
      removeEventListener("focusin", remember);
    };
  }, []);
}
