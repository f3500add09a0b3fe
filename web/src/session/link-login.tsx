import { useEffect, useState } from 'preact/hooks';
import { readCode } from '../../../src/features/access/sessions/api.ts';
import { logIn } from './log-in.ts';
import { useSession } from './session.ts';

/** It waits for a click. Otherwise the preview of a chat would use the link up, and another page could replace the session. */
export function LinkLogin({ code }: { readonly code: string }) {
  const { person } = useSession();
  const name = readCode(code)?.name;
  const [problem, setProblem] = useState(name === undefined ? 'This link is incomplete.' : null);
  const [busy, setBusy] = useState(false);
  useEffect(() => {
    document.title = 'Log in · Stellwerk';
  }, []);
  const send = async (event: Event) => {
    event.preventDefault();
    if (busy) return;
    setBusy(true);
    const refusal = await logIn({ code });
    if (refusal === null) return location.reload();
    setProblem(refusal);
    setBusy(false);
  };
  return (
    <main class="login">
      <form onSubmit={(event) => void send(event)}>
        <h1>Stellwerk</h1>
        <p class="muted">{location.host}</p>
        <p class="way">This link works once. The browser stays logged in for up to 30 days.</p>
        {person !== null && !busy && <p>It replaces your session as {person.name}.</p>}
        <p class="trouble" role="alert">
          {problem}
        </p>
        <p class="choices">
          {name !== undefined && (
            <button type="submit" class="action" aria-busy={busy}>
              Log in as {name}
            </button>
          )}
          <button type="button" class="plain" onClick={() => location.reload()}>
            Cancel
          </button>
        </p>
      </form>
    </main>
  );
}
