import type { Answer } from '../../../src/http/endpoint.ts';
import { ask, send } from '../client/request.ts';
import { store } from '../verwalter/roles/store.ts';
import { afterTold, type Person, type Session, type Told } from './person.ts';

/** Also renews the session. */
const everyMs = 10_000;

const current = store<Session>({ person: null, mayRead: null, form: null });

export function useSession(): Session {
  return current.use();
}

export function mayRead(): boolean {
  return current.get().mayRead === true;
}

export function isLoggedIn(): boolean {
  return current.get().person !== null;
}

export async function checkSession(): Promise<void> {
  takeTold(await askSession());
}

export function takeTold(told: Told): void {
  current.set(afterTold(current.get(), told));
}

/** Tracks the session for the lifetime of the page. */
export function watchSession(): void {
  new BroadcastChannel('logout').onmessage = () => document.body.replaceChildren('You are logged out.');
  setInterval(() => void checkSession(), everyMs);
}

export function showForm(problem: string | null = null): void {
  current.set({ ...current.get(), form: { problem } });
}

export function offerLink(code: string): void {
  current.set({ ...current.get(), form: { problem: null, code } });
}

export function hideForm(): void {
  current.set({ ...current.get(), form: null });
}

export async function logOut(): Promise<void> {
  const reply = await send('POST /v1/logout').catch(() => null);
  const told = await askSession();
  if (told ? told.person : !reply?.ok) return alert('You are still logged in. Try again.');
  // The logout also ends `stellwerk ui`, so that not even the login form can be loaded. This tells all tabs.
  if (told === null) return new BroadcastChannel('logout').postMessage(null);
  current.set(afterTold({ person: null, mayRead: null, form: null }, told));
}

export async function askSession(): Promise<Told> {
  const reply = await ask('GET /v1/session');
  if (reply.ok) return { person: personOf(reply.value), mayRead: true };
  return reply.status === 401 ? { person: null, mayRead: false } : null;
}

function personOf({ name, role, scheduler_roles, logs, sees }: Answer<'GET /v1/session'>): Person | null {
  if (name === null || role === null) return null;
  return { name, role, schedulerRoles: scheduler_roles, ...(logs && { logs }), ...(sees && { sees }) };
}
