import { isIP } from 'node:net';

export interface Attempts {
  /** Returns 0 if the secret may be compared now, otherwise the seconds until the next attempt. */
  waitS(address: string, digest: string, nowMs: number): number;
  note(address: string, digest: string, isRight: boolean, nowMs: number): void;
}

/** Wrong secrets that a client may try at once, and the time after which it may try another one. */
const max = 20;
const regainMs = 5_000;
const maxNetworks = 10_000;
const maxSecrets = 1_000;

interface Guesser {
  /** Wrong secrets, less those that time has forgiven. */
  wrong: number;
  atMs: number;
  /** Digests of secrets whose result this client has seen. */
  readonly seen: Set<string>;
}

/**
 * Limits how many different wrong secrets come from one address. A secret that was tried before tells nothing new, so
 * it is always compared: a program with an outdated token uses up no attempts, and whoever has used a valid token
 * continues even if somebody else guesses from the same address.
 */
export function attempts(): Attempts {
  const guessers = new Map<string, Guesser>();

  const wrongNow = ({ wrong, atMs }: Guesser, nowMs: number): number =>
    Math.max(0, wrong - Math.max(0, nowMs - atMs) / regainMs);

  return {
    waitS(address, digest, nowMs) {
      const guesser = guessers.get(networkOf(address));
      if (guesser === undefined || guesser.seen.has(digest)) return 0;
      const excess = wrongNow(guesser, nowMs) - (max - 1);
      return excess <= 0 ? 0 : Math.ceil((excess * regainMs) / 1000);
    },
    note(address, digest, isRight, nowMs) {
      const network = networkOf(address);
      const guesser = guessers.get(network) ?? { wrong: 0, atMs: nowMs, seen: new Set() };
      if (!isRight && !guesser.seen.has(digest)) {
        guesser.wrong = wrongNow(guesser, nowMs) + 1;
        guesser.atMs = nowMs;
      }
      // The most recently used ones are kept.
      guesser.seen.delete(digest);
      guesser.seen.add(digest);
      dropFirst(guesser.seen, maxSecrets);
      guessers.delete(network);
      guessers.set(network, guesser);
      dropFirst(guessers, maxNetworks);
    },
  };
}

function dropFirst(entries: Map<string, unknown> | Set<string>, maxEntries: number): void {
  if (entries.size <= maxEntries) return;
  for (const key of entries.keys()) {
    entries.delete(key);
    return;
  }
}

/** One client often has all addresses of an IPv6 network of 64 bits. */
function networkOf(address: string): string {
  if (isIP(address) !== 6) return address;
  const [head = '', tail = ''] = address.split('::');
  const [before, after] = [head, tail].map((part) => (part === '' ? [] : part.split(':'))) as [string[], string[]];
  const zeros = Array.from({ length: Math.max(0, 8 - before.length - after.length) }, () => '0');
  return [...before, ...zeros, ...after].slice(0, 4).join(':');
}
