import './login-page.css';
import { useEffect, useState } from 'preact/hooks';
import { appLoginOf } from '../../../src/http/access/app-login-page.ts';
import type { BodyOf } from '../../../src/http/endpoint.ts';
import { ask } from '../client/request.ts';
import { sentenceOf } from './log-in.ts';
import { logOut, useSession } from './session.ts';

/** Returns a browser with a session to the app that has sent it here. The agent decides on the address. */
export function AppLogin() {
  const name = useSession().person?.name;
  const [problem, setProblem] = useState<string | null>(null);
  useEffect(() => {
    document.title = 'Log in · Stellwerk';
    setProblem(null);
    const { fields, fragment } = appLoginOf(location);
    // If the address lacks a field, the refusal of the agent says so.
    void ask('POST /v1/sessions/apps', { body: fields as BodyOf<'POST /v1/sessions/apps'> }).then((reply) => {
      if (!reply.ok) return setProblem(sentenceOf(reply));
      location.replace(reply.value.url + fragment);
    });
  }, [name]);
  if (problem === null) return <main class="empty" aria-busy="true" />;
  return (
    <main class="login">
      <form onSubmit={(event) => event.preventDefault()}>
        <h1>The app cannot be opened</h1>
        <p class="muted">{name === undefined ? location.host : `You are logged in as ${name}.`}</p>
        <p class="trouble" role="alert">
          {problem}
        </p>
        <p class="choices">
          <button type="button" class="action" onClick={() => location.reload()}>
            Try again
          </button>
          <button type="button" class="plain" onClick={() => void logOut()}>
            Log out
          </button>
        </p>
      </form>
    </main>
  );
}
