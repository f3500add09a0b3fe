// Finds the certificates that are due while this host leads.
import { splitAddr } from '../../base/address.ts';
import type { Account } from './account.ts';
import { isPublicAuthority, whyNotOrdered } from './authority.ts';
import { type Entry, type Records, setOrdered } from './catalog.ts';
import type { Copies } from './copies.ts';
import { type Choice, isDue } from './decide.ts';
import type { KeyFileOptions } from './key-files.ts';
import type { Ordering } from './order.ts';
import type { SelfCheck } from './self-check.ts';

export interface OrdererOptions
  extends Pick<KeyFileOptions, 'settings' | 'peers'>,
    Pick<Ordering, 'files' | 'nowMs' | 'log'>,
    Pick<SelfCheck, 'resolve'>,
    Pick<Copies, 'isLost'> {
  readonly records: Records;
  readonly choices: () => readonly Choice[];
  readonly account: () => Account | null;
  /** False while the router of this host does not answer, and after the agent has stopped. */
  readonly isReady: () => boolean;
}

const pauseMs = 2_000;
/** The first failed self-checks are repeated soon, because the routers of other hosts may still be starting. */
const recheckMs = [2_000, 5_000, 15_000];
const laterRecheckMs = 60_000;

/** Returns the work for a repeater. */
export function orderer(options: OrdererOptions): () => Promise<number | null> {
  const { peers, records, nowMs } = options;
  const elsewhere = new Map<string, { readonly checks: number; readonly nextAtMs: number }>();
  let hasLed = false;

  function mayContinue(): boolean {
    return peers.leadership().role === 'leader' && options.isReady();
  }

  function isNext(entry: Entry): boolean {
    const isWaiting = nowMs() < (elsewhere.get(entry.domain)?.nextAtMs ?? 0);
    return !isWaiting && isDue(entry, new Date(nowMs()), options.isLost(entry.issued?.digest));
  }

  return async () => {
    const { acme: { url, roots } = {}, router } = options.settings() ?? {};
    const entries = options
      .choices()
      .filter(({ source, domain }) => source === 'acme' && whyNotOrdered(domain, url) === null)
      .map(({ domain, entry }) => entry ?? { domain });
    const account = entries.length === 0 ? null : options.account();
    if (url === undefined || account === null) return null;
    // A new leader waits one turn for records that it may have missed.
    const due = hasLed && mayContinue() ? entries.filter(isNext) : [];
    hasLed = mayContinue();
    if (due.length === 0) return pauseMs;

    const domains = entries.map(({ domain }) => domain);
    const hosts = [peers.self, ...peers.members()].map(({ addr }) => splitAddr(addr)?.host ?? addr).sort();
    const { orderAll } = await import('./order.ts');
    const failed = await orderAll(due, {
      ...options,
      url,
      rootsFile: roots,
      account,
      mayContinue,
      check: { hosts, port: isPublicAuthority(url) ? 80 : (router?.http ?? 80), resolve: options.resolve },
      save: async (entry) => (mayContinue() ? setOrdered(records, entry, domains) : undefined),
    });
    for (const { domain } of due) {
      const checks = elsewhere.get(domain)?.checks ?? 0;
      const nextAtMs = nowMs() + (recheckMs[checks] ?? laterRecheckMs);
      if (failed.includes(domain)) elsewhere.set(domain, { checks: checks + 1, nextAtMs });
      else elsewhere.delete(domain);
    }
    return pauseMs;
  };
}
