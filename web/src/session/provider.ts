// The browser's part of a login through the provider.
import { asText, member } from '../client/json.ts';
import { ask } from '../client/request.ts';
import { sentenceOf } from './log-in.ts';

/** Each tab keeps its own login, and no other page can write there. */
const key = 'stellwerk-login';

/** Null: this address has no provider. */
export async function providerName(): Promise<string | null> {
  const reply = await ask('GET /v1/login/provider', { signal: null });
  return reply.ok ? reply.value.name : null;
}

/** Leaves the page, or returns why it cannot. */
export async function goToProvider(): Promise<string | null> {
  const reply = await ask('POST /v1/login/provider/start');
  if (!reply.ok) return sentenceOf(reply);
  const { secret, url } = reply.value;
  const page = location.pathname + location.search + location.hash;
  sessionStorage.setItem(key, JSON.stringify({ secret, page }));
  location.assign(url);
  return null;
}

/** Restores the address at which the login has begun. Returns null, or why it has failed. */
export async function returnFromProvider(): Promise<string | null> {
  const [query, begun] = [location.search, JSON.parse(sessionStorage.getItem(key) ?? 'null') as unknown];
  sessionStorage.removeItem(key);
  history.replaceState(null, '', location.origin + (asText(member(begun, 'page')) ?? '/'));
  if (begun === null) return 'This login has not begun in this tab. Try again.';
  const body = { secret: asText(member(begun, 'secret')) ?? '', query };
  const reply = await ask('POST /v1/login/provider', { body, timeoutMs: 30_000 });
  return reply.ok ? null : sentenceOf(reply);
}
