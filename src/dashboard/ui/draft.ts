/** The request on the Allocate page, which lasts as long as the browser tab. */
import { useState } from "preact/hooks";
import type { RequestForm } from "./components/request-form.tsx";
import { entryId } from "./scroll.ts";

export interface Draft {
  readonly form: RequestForm;
  /** Takes the place of the form. */
  readonly yaml?: string | undefined;
}

interface Stored extends Draft {
  readonly namespace: string;
  readonly fleet?: string;
  readonly entry: string;
}

/** `fleet` is the one that the link names. Following such a link starts a new form, but Back returns to the old one. */
export function useDraft(
  namespace: string,
  fleet: string | undefined,
  empty: RequestForm,
): [Draft, (changes: Partial<Draft>) => void] {
  const [draft, setDraft] = useState((): Draft => {
    const stored: Stored | null = JSON.parse(sessionStorage.getItem("draft") ?? "null");
    const keepsForm = stored?.namespace === namespace && (!fleet || stored.entry === entryId());
    return {
      form: keepsForm ? stored.form : empty,
      yaml: !fleet || stored?.fleet === fleet ? stored?.yaml : undefined,
    };
  });
  const change = (changes: Partial<Draft>): void => {
    const next = { ...draft, ...changes };
    setDraft(next);
    sessionStorage.setItem("draft", JSON.stringify({ ...next, namespace, fleet, entry: entryId() } satisfies Stored));
  };
  return [draft, change];
}
