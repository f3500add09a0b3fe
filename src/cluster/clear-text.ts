/**
 * Decides which addresses get datagrams in clear text, because nodes before version 0.3.0 read no others.
 *
 * A datagram in clear text does not prove that such a node exists: anybody can replay a recorded one. It only makes
 * this node ask the agent at that address, in a request whose answer is signed and cannot be replayed. The permission
 * lapses unless the agent confirms it, so blocking packets cannot prolong clear text either.
 */
export interface ClearText {
  /** There is a sign that the node at this address is old. Asks its agent, unless that has just happened. */
  suspect(addr: string): void;
  /** A new encrypted datagram came from this address. */
  encrypts(addr: string): void;
  /** Whether this body must be sent in clear text. If that is still being asked, keeps it for `resend`. */
  isNeeded(addr: string, body: Uint8Array): boolean;
  /** The addresses that get clear text now. */
  addresses(): readonly string[];
}

export interface ClearTextOptions {
  /** Whether the agent at this address lacks encryption. Rejects without a fresh answer from a holder of the key. */
  readonly isOld: (addr: string) => Promise<boolean>;
  /** Sends a body in clear text that an old node could not read before. */
  readonly resend: (addr: string, body: Uint8Array) => void;
  readonly failed: (addr: string, error: unknown) => void;
  readonly nowMs: () => number;
}

/** An agent answers requests shortly after its first datagram, so a failed question is soon repeated. */
const pauseMs = 200;
const confirmAfterMs = 30_000;
const lapseMs = 120_000;
/** Enough for the answer to a ping, a digest and a heartbeat. */
const maxHeld = 8;
/** Limits the requests that replayed datagrams can cause. */
const maxAddresses = 2_000;

interface Entry {
  askedMs: number;
  /** When the agent last said that it is old. */
  confirmedMs: number;
  /** Not null while the agent is being asked. */
  held: Uint8Array[] | null;
}

export function createClearText({ isOld, resend, failed, nowMs }: ClearTextOptions): ClearText {
  const entries = new Map<string, Entry>();
  const never = Number.NEGATIVE_INFINITY;
  const isValid = ({ confirmedMs }: Entry): boolean => nowMs() - confirmedMs < lapseMs;

  async function ask(addr: string, entry: Entry): Promise<void> {
    const held: Uint8Array[] = [];
    entry.held = held;
    try {
      entry.confirmedMs = (await isOld(addr)) ? nowMs() : never;
      // An encrypted datagram that came meanwhile has removed the entry.
      if (isValid(entry) && entries.get(addr) === entry) for (const body of held) resend(addr, body);
    } catch (error) {
      failed(addr, error);
    }
    entry.askedMs = nowMs();
    entry.held = null;
  }

  function add(addr: string): Entry | undefined {
    for (const [other, entry] of entries) {
      if (entry.held === null && !isValid(entry) && nowMs() - entry.askedMs >= pauseMs) entries.delete(other);
    }
    if (entries.size >= maxAddresses) return undefined;
    const entry: Entry = { askedMs: never, confirmedMs: never, held: null };
    entries.set(addr, entry);
    return entry;
  }

  return {
    suspect(addr) {
      const entry = entries.get(addr) ?? add(addr);
      if (entry === undefined || entry.held !== null) return;
      const now = nowMs();
      if (now - entry.askedMs >= pauseMs && now - entry.confirmedMs >= confirmAfterMs) void ask(addr, entry);
    },
    encrypts: (addr) => void entries.delete(addr),
    isNeeded(addr, body) {
      const entry = entries.get(addr);
      if (entry === undefined) return false;
      if (isValid(entry)) return true;
      if (entry.held !== null && entry.held.length < maxHeld) entry.held.push(body);
      return false;
    },
    addresses: () => [...entries].filter(([, entry]) => isValid(entry)).map(([addr]) => addr),
  };
}
