import { createHmac, timingSafeEqual } from 'node:crypto';

/**
 * The session of a browser is a signed text in a cookie. No node stores it, so every node with the cluster key accepts
 * it, also after a restart. The signature covers the digest of the person's token, so the session ends with the token.
 */
export interface Session {
  /** Of the token with which the person logged in. */
  readonly name: string;
  readonly sinceMs: number;
  /** When this text was made. A browser in use gets a new one from time to time. */
  readonly renewedMs: number;
}

export interface SignedSession extends Session {
  readonly mac: string;
}

/** The end of a session that is not used, and of any session. */
export const sessionMs = { idle: 30 * 60_000, whole: 12 * 60 * 60_000 } as const;
/** So that not every answer has a cookie. */
const renewAfterMs = 5 * 60_000;

export function sessionText(key: Uint8Array, session: Session, digest: string): string {
  return [session.name, session.sinceMs, session.renewedMs, macOf(key, session, digest)].join(':');
}

/** Null: not the text of a session. */
export function readSession(text: string): SignedSession | null {
  const match = /^([\w.@-]{1,64}):(\d{1,15}):(\d{1,15}):([0-9a-f]{64})$/.exec(text);
  if (match === null) return null;
  const [, name = '', since, renewed, mac = ''] = match;
  return { name, sinceMs: Number(since), renewedMs: Number(renewed), mac };
}

export function isSigned(keys: readonly Uint8Array[], session: SignedSession, digest: string): boolean {
  const given = Buffer.from(session.mac);
  return keys.some((key) => timingSafeEqual(given, Buffer.from(macOf(key, session, digest))));
}

/** `isOpen`: it belongs to an open WebSocket, which is use enough. */
export function isOver({ sinceMs, renewedMs }: Session, nowMs: number, isOpen = false): boolean {
  return nowMs - sinceMs > sessionMs.whole || (!isOpen && nowMs - renewedMs > sessionMs.idle);
}

export function needsRenewal({ renewedMs }: Session, nowMs: number): boolean {
  return nowMs - renewedMs > renewAfterMs;
}

function macOf(key: Uint8Array, { name, sinceMs, renewedMs }: Session, digest: string): string {
  return createHmac('sha256', key)
    .update(['stellwerk session 1', name, sinceMs, renewedMs, digest].join('\n'))
    .digest('hex');
}

/** Browsers send cookies to all ports of a host. Clusters that are reached through tunnels differ in the port only. */
function cookieName(host: string): string {
  return `stellwerk-${/:(\d{1,5})$/.exec(host)?.[1] ?? '80'}`;
}

/** The text of the session in a Cookie header; null: there is none. */
export function sessionCookie(header: string, host: string): string | null {
  const start = `${cookieName(host)}=`;
  const found = header.split(';').find((each) => each.trimStart().startsWith(start));
  return found === undefined ? null : found.trim().slice(start.length);
}

/** A Set-Cookie header; null removes the session from the browser. */
export function setCookie(host: string, text: string | null): string {
  const maxAgeS = text === null ? 0 : sessionMs.idle / 1000;
  return `${cookieName(host)}=${text ?? ''}; Path=/; Max-Age=${maxAgeS}; HttpOnly; SameSite=Strict`;
}
