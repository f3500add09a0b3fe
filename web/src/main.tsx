import './style.css';
import { render } from 'preact';
import { App } from './app.tsx';
import { checkSession, logIn, mayRead, showForm, watchSession } from './session.ts';

/**
 * Takes the token from "#token=…" out of the address bar, where it would be seen over a shoulder, bookmarked or sent on.
 */
function tokenOfAddress(): string | null {
  const token = new URLSearchParams(location.hash.slice(1)).get('token');
  if (token !== null) history.replaceState(null, '', location.pathname + location.search);
  return token;
}

/**
 * Browsers send no session with the first request after a link on another site. The agent then answers with this
 * program, whatever was asked for.
 */
function isInPlaceOfAnother(): boolean {
  const [entry] = performance.getEntriesByType('navigation');
  if (!(entry instanceof PerformanceNavigationTiming)) return false;
  return entry.responseStatus === 401 && entry.type !== 'reload';
}

async function begin(): Promise<void> {
  const token = tokenOfAddress();
  const problem = token ? await logIn(token) : null;
  if (token === null || problem !== null) await checkSession();
  if (isInPlaceOfAnother() && mayRead()) return location.reload();
  if (problem !== null) showForm(problem);
  watchSession();
}

const root = document.getElementById('app');
if (root) render(<App />, root);
void begin();
