import { asText, member } from '../client/json.ts';
import { checkSession } from '../session/session.ts';
import { type Progress, Unconfirmed } from './action.ts';

/** The agent waits up to 65 s for an action that it forwards to the leader. */
const postTimeoutMs = 70_000;
const getTimeoutMs = 15_000;
/** Long enough for an election or the restart of an agent. */
export const patienceMs = 45_000;
const busyMs = 8_000;
const lookMs = 500;
const usualDeadlineMs = 5 * 60_000;

/** No agent or no leader has answered. */
class Unreachable extends Error {}

export function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/** `crypto.randomUUID` needs HTTPS. */
export function randomToken(): string {
  return [...crypto.getRandomValues(new Uint32Array(4))].map((word) => word.toString(16).padStart(8, '0')).join('');
}

async function request<T>(path: string, timeoutMs: number, init: RequestInit = {}): Promise<T> {
  const reply = await fetch(path, { ...init, signal: AbortSignal.timeout(timeoutMs) }).catch(() => null);
  if (reply === null) throw new Unreachable('The agent does not answer');
  if (reply.status === 401) void checkSession();
  const answer: unknown = reply.status === 204 ? null : await reply.json().catch(() => undefined);
  if (reply.ok && answer !== undefined) return answer as T;
  if (reply.ok) throw new Unreachable('The answer of the agent is incomplete');
  const text = asText(member(answer, 'error')) ?? `The agent has answered with status ${reply.status}`;
  if (member(answer, 'unconfirmed') === true) throw new Unconfirmed(text);
  throw [502, 503, 504].includes(reply.status) ? new Unreachable(text) : new Error(text, { cause: answer });
}

/** A busy agent refuses single requests, which must not end an action halfway. */
export async function get<T>(path: string, timeoutMs = getTimeoutMs): Promise<T> {
  for (const endMs = performance.now() + busyMs; ; await sleep(lookMs)) {
    try {
      return await request<T>(path, timeoutMs);
    } catch (error) {
      if (!(error instanceof Unreachable) || performance.now() >= endMs) throw error;
    }
  }
}

/** Repeats the request while nobody answers. The leader recognises a repeated action by its key. */
export async function post<T>(path: string, body: unknown): Promise<T> {
  const headers = { 'content-type': 'application/json', 'idempotency-key': randomToken() };
  const endMs = performance.now() + patienceMs;
  for (let isRepeated = false; ; isRepeated = true) {
    try {
      return await request<T>(path, postTimeoutMs, { method: 'POST', headers, body: JSON.stringify(body) });
    } catch (error) {
      const isRefusal = !(error instanceof Unreachable);
      if (isRefusal && !isRepeated) throw error;
      if (isRefusal || performance.now() >= endMs) throw new Unconfirmed((error as Error).message);
    }
    await sleep(2 * lookMs);
  }
}

/**
 * Follows a change that the cluster has accepted, until `look` returns something other than null. Rejects with
 * `Unconfirmed` at the deadline, and if the agent refuses to answer.
 */
export async function watch<T>(
  progress: Progress,
  look: () => Promise<T | null>,
  deadlineMs = usualDeadlineMs,
): Promise<T> {
  for (const endMs = performance.now() + deadlineMs; ; await sleep(lookMs)) {
    // A phone suspends the page, so the last look must begin after the deadline.
    const isLast = performance.now() >= endMs;
    try {
      const found = await look();
      if (found !== null) return found;
    } catch (error) {
      if (isLast || !(error instanceof Unreachable)) throw new Unconfirmed((error as Error).message);
      progress.detail([`${error.message}. Trying again.`]);
    }
    if (isLast) throw new Unconfirmed('The change is not complete yet. The cluster keeps trying.');
  }
}
