/**
 * The dialog of every action. It lives outside the page, and keeps the text, the fields and the request that it opened with.
 * A live update can only add a note below its buttons, and disable the one that confirms.
 */
import { createContext, type VNode } from "preact";
import { useContext, useLayoutEffect, useRef, useState } from "preact/hooks";
import type { View } from "../../protocol.ts";
import { outageOf, useLive } from "../api.ts";
import { STALE_HINT, Stale, useWrite, type WriteState } from "../request.ts";
import type { Route } from "../route.ts";
import { Notice, type Parent } from "./basics.tsx";

/** Something that a dialog's text or request relies on. */
export interface Fact {
  /** Such as "The fleet's size". */
  readonly name: string;
  readonly value: string | number | undefined;
  /** The value is an identifier that would mean nothing to the user. */
  readonly isOpaque?: boolean;
  /** If it changes, the request would no longer do what the dialog says. */
  readonly isDecisive?: boolean;
}

/** The object of an action. The dialog watches it by itself, because the page may stop showing it. */
export interface Subject {
  readonly route: Route;
  readonly facts: readonly Fact[];
  /** The same facts in a later view of `route`, or a sentence that says why the object is gone. */
  readonly read: (view: View) => readonly Fact[] | string;
}

type Question = Parent<{
  subject: Subject;
  title: string;
  confirm: string;
  danger?: boolean;
  /** For values that may be a slip: a statement that the user must tick first. It is given the subject's facts as they are now. */
  doubt?: (form: FormData, facts: readonly Fact[]) => string | undefined;
  run: (form: FormData) => Promise<unknown>;
}>;

const Ask = createContext<(question: Question) => void>(() => {});

/** A button that asks for confirmation in a dialog. */
export function Action(props: Question & { label: string; small?: boolean; primary?: boolean }): VNode {
  const [ask, isStale] = [useContext(Ask), useContext(Stale)];
  return (
    <button
      type="button"
      class={(["danger", "small", "primary"] as const).filter((style) => props[style]).join(" ")}
      disabled={isStale}
      title={isStale ? STALE_HINT : undefined}
      onClick={() => ask(props)}
    >
      {props.label}
    </button>
  );
}

/** Shows the dialogs of the actions inside it. `page` identifies the page that the user has chosen. */
export function Dialogs({ page, children }: Parent<{ page: string }>): VNode {
  const [question, setQuestion] = useState<Question>();
  return (
    <Ask.Provider value={setQuestion}>
      {children}
      {question && <Dialog question={question} page={page} onClose={() => setQuestion(undefined)} />}
    </Ask.Provider>
  );
}

function Dialog({ question, page, onClose }: { question: Question; page: string; onClose: () => void }): VNode {
  const { subject, title, confirm, danger, doubt, run, children } = question;
  const dialog = useRef<HTMLDialogElement>(null);
  const [openedOn] = useState(page);
  const [write, send] = useWrite();
  const [statement, setStatement] = useState<string>();
  const { notes, isVoid, facts = subject.facts } = useChanges(subject);
  const isBlocked = !!write.phase || isVoid;
  // Closing would look like cancelling, and would hide the answer.
  const mustStay = useRef(false);
  mustStay.current = write.phase === "Waiting";
  const close = (): void => dialog.current?.close();
  useLayoutEffect(() => dialog.current?.showModal(), []);
  useLayoutEffect(() => {
    if (page !== openedOn) close();
  }, [page]);
  const submit = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault();
    if (isBlocked) return;
    const form = new FormData(event.target as HTMLFormElement);
    const needed = doubt?.(form, facts);
    if (needed && needed !== statement) return setStatement(needed);
    if (!(await send(() => run(form)))) return;
    mustStay.current = false;
    close();
  };
  const edit = ({ currentTarget }: { currentTarget: HTMLFormElement }): void => {
    if (doubt?.(new FormData(currentTarget), facts) !== statement) setStatement(undefined);
  };
  return (
    <dialog
      ref={dialog}
      aria-label={title}
      onClose={() => (mustStay.current ? dialog.current?.showModal() : onClose())}
    >
      <form class="stack" onSubmit={submit} onInput={edit}>
        <h2>{title}</h2>
        {children}
        {statement && (
          <Notice tone="warning">
            <Confirmation key={statement} name="doubt" label={statement} />
          </Notice>
        )}
        <div class="row end">
          <button type="button" disabled={write.phase === "Waiting"} onClick={close}>
            {write.isUnknown ? "Close" : "Cancel"}
          </button>
          {/* With `disabled`, the focus would leave the dialog. */}
          <button type="submit" class={danger ? "primary danger" : "primary"} aria-disabled={isBlocked}>
            {confirm}
          </button>
        </div>
        <WriteNotice write={write} />
        {/* The request's own effect is no news. */}
        {!write.phase && write.value === undefined && notes.length > 0 && (
          <Notice tone="warning">
            {notes.map((note) => (
              <p key={note}>{note}</p>
            ))}
          </Notice>
        )}
      </form>
    </dialog>
  );
}

interface Changes {
  readonly notes: readonly string[];
  readonly isVoid: boolean;
  /** As they are now. Absent if that is not known. */
  readonly facts?: readonly Fact[];
}

/** What has happened to the subject since the dialog opened. */
function useChanges({ route, facts, read }: Subject): Changes {
  const live = useLive(route);
  const isStale = useContext(Stale);
  if (isStale || live.error || outageOf(live))
    return { notes: ["The page is disconnected. You can confirm once it has reconnected."], isVoid: true };
  const view = live.frame?.view;
  const now = !view || view.type === "loading" ? facts : read(view);
  if (typeof now === "string") return { notes: [now], isVoid: true };
  const changed = facts.flatMap((fact, index) => (now[index]?.value === fact.value ? [] : { ...fact, to: now[index] }));
  const isVoid = changed.some(({ isDecisive }) => isDecisive);
  const notes = changed.map(
    ({ name, value, to, isOpaque }) =>
      `${name} has changed${isOpaque ? "" : ` from ${value ?? "none"} to ${to?.value ?? "none"}`} since you opened this dialog.`,
  );
  return { notes: isVoid ? [...notes, "Close it, and review the new state."] : notes, isVoid, facts: now };
}

export function WriteNotice({ write: { phase, error } }: { write: WriteState<unknown> }): VNode | null {
  if (phase === "Overdue")
    return (
      <Notice tone="warning">
        There is no answer yet, so the result is unknown. The request was sent, and may still take effect.
      </Notice>
    );
  return error ? <Notice tone="error">{error}</Notice> : null;
}

/** The form cannot be sent until it is ticked. */
export const Confirmation = ({ name, label }: { name: string; label: string }): VNode => (
  <label class="check">
    <input type="checkbox" name={name} required />
    {label}
  </label>
);
