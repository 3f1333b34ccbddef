import type { VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { post } from "../api.ts";
import { Notice } from "../components/basics.tsx";
import { Icon } from "../components/icon.tsx";

/** The support dashboard's form. The URL stays as it is, so that a link still leads to its page. */
export function SignInPage(): VNode {
  const input = useRef<HTMLInputElement>(null);
  const [error, setError] = useState<string>();
  useLayoutEffect(() => input.current?.focus(), []);
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    setError(undefined);
    post("sign-in", { token: input.current?.value }).then(
      () => location.reload(),
      ({ message }: Error) => setError(message),
    );
  };
  return (
    <main class="sign-in">
      <form class="card body stack" method="post" onSubmit={submit}>
        <h1 class="row">
          <Icon name="logo" />
          Sign in to Stadion
        </h1>
        <label class="field">
          Token
          <input ref={input} type="password" autocomplete="current-password" required />
        </label>
        <p class="muted">Ask the team that runs your game servers for the dashboard's token.</p>
        <button type="submit" class="primary">
          Sign in
        </button>
        {error && <Notice tone="error">{error}</Notice>}
      </form>
    </main>
  );
}
