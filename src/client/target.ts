// A target names one agent: HOST, HOST:PORT, an http URL or ssh://USER@HOST.
import { UsageError } from './exits.ts';

export const localAgent = '127.0.0.1:8379';

/** The host must not begin with a dash, which ssh would take as an option. */
export function isSshTarget(target: string): boolean {
  return /^ssh:\/\/[\w[]/.test(target);
}

/** Accepts "HOST", "HOST:PORT" or a URL, and throws otherwise. */
export function agentUrl(text: string): string {
  const url = new URL(/^https?:\/\//.test(text) ? text : `http://${text}`);
  if (url.protocol !== 'http:') throw new Error(`${text}: expected an http URL`);
  if (url.port === '' && !/:80(\/|$)/.test(text)) url.port = '8379';
  return url.origin;
}

/** The URL of a target that does not use ssh. Throws a UsageError. */
export function urlOf(target: string): string {
  try {
    if (!/^(?!http:)\w+:\/\//.test(target)) return agentUrl(target);
  } catch {
    // Reported below.
  }
  throw new UsageError(`${target}: expected HOST, HOST:PORT, an http URL or ssh://USER@HOST`);
}
