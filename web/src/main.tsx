import './style.css';
import { render } from 'preact';
import { App } from './app.tsx';
import { checkSession, logIn, mayRead, showForm, watchSession } from './session/session.ts';

/** Removes "#token=…" from the address bar, where it could be seen, bookmarked or shared, and returns the token. */
function tokenOfAddress(): string | null {
  const token = new URLSearchParams(location.hash.slice(1)).get('token');
  if (token !== null) history.replaceState(null, '', location.pathname + location.search);
  return token;
}

/**
 * Browsers omit the session cookie on the first request after a cross-site link. The agent then serves this app instead
 * of the requested resource.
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
