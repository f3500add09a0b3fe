import './style.css';
import { render } from 'preact';
import { callbackPage } from '../../src/features/access/provider/api.ts';
import { appLoginPage } from '../../src/http/access/app-login-page.ts';
import { App } from './app.tsx';
import { checkSession, mayRead, offerLink, showForm, watchSession } from './session/session.ts';

/** Removes "#NAME=…" from the address bar, where it could be seen, bookmarked or shared, and returns its value. */
function takeSecret(name: 'token' | 'link'): string | null {
  // There, the fragment belongs to the address of an app.
  if (location.pathname === appLoginPage) return null;
  const secret = new URLSearchParams(location.hash.slice(1)).get(name);
  if (secret !== null) history.replaceState(null, '', location.pathname + location.search);
  return secret;
}

function takeLink(): boolean {
  const code = takeSecret('link');
  if (code !== null) offerLink(code);
  return code !== null;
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

function logInWith(token: string): Promise<string | null> {
  return import('./session/log-in.ts').then(
    ({ logIn }) => logIn({ token, fromAddress: true }),
    () => 'The agent is not reachable.',
  );
}

async function finishProviderLogin(): Promise<void> {
  const problem = await import('./session/provider.ts').then(
    ({ returnFromProvider }) => returnFromProvider(),
    () => 'The agent is not reachable.',
  );
  if (problem === null) return location.reload();
  showForm(problem);
  watchSession();
}

async function begin(): Promise<void> {
  if (location.pathname === callbackPage) return finishProviderLogin();
  const [token, hasLink] = [takeSecret('token'), takeLink()];
  // A link that is pasted into an open page loads nothing.
  addEventListener('hashchange', takeLink);
  const problem = token ? await logInWith(token) : null;
  if (token === null || problem !== null) await checkSession();
  if (!hasLink && isInPlaceOfAnother() && mayRead()) return location.reload();
  if (problem !== null) showForm(problem);
  watchSession();
}

const root = document.getElementById('app');
if (root) render(<App />, root);
void begin();
