import type { VNode } from "preact";
import { useRef, useState } from "preact/hooks";
import { hrefWith } from "../route.ts";

type Choice = readonly [value: string, title: string];

interface FilterProps {
  readonly label: string;
  /** The title of the choice that sets no value. */
  readonly all: string;
  readonly value: string | undefined;
  readonly choices: readonly Choice[];
  /** The parameters of the URL for a choice. */
  readonly changes: (value: string) => Readonly<Record<string, string | undefined>>;
}

/** A menu that sets parameters of the URL. Its choices stay as they are while it has the focus. */
export function Filter({ label, all, value = "", choices, changes }: FilterProps): VNode {
  const [hasFocus, setFocus] = useState(false);
  const shown = useRef(choices);
  if (!hasFocus) shown.current = choices;
  const isListed = !value || shown.current.some(([each]) => each === value);
  return (
    <select
      aria-label={label}
      value={value}
      onFocus={() => setFocus(true)}
      onBlur={() => setFocus(false)}
      onChange={(event) => location.assign(hrefWith(changes(event.currentTarget.value)))}
    >
      {[["", all], ...shown.current, ...(isListed ? [] : [[value, value]])].map(([each, title]) => (
        <option key={each} value={each}>
          {title}
        </option>
      ))}
    </select>
  );
}
