// Finds the certificates that are due while this host leads.
import { join } from 'node:path';
import type { HostSettings } from '../../../apps/model/host-settings.ts';
import { splitAddr } from '../../../base/address.ts';
import { isPublicAuthority, whyNotOrdered } from '../authority.ts';
import { withIssued } from '../catalog.ts';
import { type Choice, isDue } from '../decide.ts';
import type { KeyFileOptions } from '../key-files.ts';
import type { Entry } from '../records.ts';
import { openRequest, providerOf, settingsStamp } from '../settings.ts';
import type { Account } from './account.ts';
import type { Copies } from './copies.ts';
import type { Ordering } from './order.ts';
import { byPriority, type Load, loadOf, mayOrder } from './pace.ts';
import type { SelfCheck } from './self-check.ts';

export interface OrdererOptions
  extends Pick<KeyFileOptions, 'settings' | 'peers'>,
    Pick<Ordering, 'files' | 'nowMs' | 'log' | 'entries' | 'shared' | 'signal' | 'secretsKeyFile' | 'configDir'>,
    Pick<SelfCheck, 'resolve'>,
    Pick<Copies, 'isLost'> {
  readonly store: (entry: Entry) => Promise<void>;
  readonly choices: () => readonly Choice[];
  readonly account: () => Account | null;
  /** False while the router of this host does not answer. */
  readonly isRouterUp: () => boolean;
}

const pauseMs = 2_000;
/** The first failed self-checks are repeated soon, because the routers of other hosts may still be starting. */
const recheckMs = [2_000, 5_000, 15_000];
const laterRecheckMs = 60_000;
/** Per turn, so that orders need not wait for long. */
const maxRenewalChecks = 10;

/** Returns the work for a repeater. Each kind of challenge has its own, because a DNS record can take minutes. */
export function orderer(options: OrdererOptions, challenge: 'http' | 'dns'): () => Promise<number | null> {
  const { peers, nowMs, shared } = options;
  const elsewhere = new Map<string, { readonly checks: number; readonly nextAtMs: number }>();
  let unasked = { url: '', untilMs: 0 };
  let hasLed = false;

  function mayContinue(): boolean {
    const isReady = !options.signal.aborted && (challenge === 'dns' || options.isRouterUp());
    return isReady && peers.leadership().role === 'leader';
  }

  function isNext(entry: Entry, load: Load): boolean {
    const { domain, failure, issued } = entry;
    const isRequested = openRequest(entry, shared(), nowMs()) !== null;
    if (!mayOrder(entry, load, isRequested, null, nowMs())) return false;
    if (isRequested || (failure !== undefined && failure.settings !== settingsStamp(domain, load.authority, shared())))
      return true;
    const isWaiting = nowMs() < (elsewhere.get(domain)?.nextAtMs ?? 0);
    return !isWaiting && isDue(entry, new Date(nowMs()), options.isLost(issued?.digest));
  }

  function needsRenewalInfo({ issued, via, order, renewal }: Entry): boolean {
    const isCurrent = issued !== undefined && issued.notAfter > nowMs() && via === undefined && order === undefined;
    return isCurrent && nowMs() >= (renewal?.checkAt ?? 0) && options.files.has(issued.digest);
  }

  function orderingOf({ acme, router, state }: HostSettings, url: string, account: Account): Ordering {
    const hosts = [peers.self, ...peers.members()].map(({ addr }) => splitAddr(addr)?.host ?? addr).sort();
    const { http = 80, https = 443 } = (isPublicAuthority(url) ? undefined : router) ?? {};
    return {
      ...options,
      ...{ url, rootsFile: acme?.roots, account, mayContinue, workDir: join(state, 'lego') },
      check: { hosts, port: http, httpsPort: https, resolve: options.resolve },
      save: async (entry) => (mayContinue() ? options.store(entry) : undefined),
    };
  }

  /** If the provider fails or is removed, a domain keeps this certificate until it has its own. */
  async function copyWildcards(choices: readonly Choice[]): Promise<void> {
    for (const { domain, wildcard } of choices) {
      const before = options.entries().get(domain);
      const issued = wildcard === undefined ? undefined : options.entries().get(wildcard)?.issued;
      if (wildcard === undefined || issued === undefined || issued.digest === before?.issued?.digest) continue;
      if (mayContinue()) await options.store({ ...withIssued(domain, issued, before), via: wildcard });
    }
  }

  async function order(due: readonly Entry[], ordering: Ordering): Promise<void> {
    const failed = await (await import('./order.ts')).orderAll(due.toSorted(byPriority), ordering);
    for (const { domain } of due) {
      const checks = elsewhere.get(domain)?.checks ?? 0;
      const nextAtMs = nowMs() + (recheckMs[checks] ?? laterRecheckMs);
      if (failed.includes(domain)) elsewhere.set(domain, { checks: checks + 1, nextAtMs });
      else elsewhere.delete(domain);
    }
  }

  return async () => {
    const host = options.settings();
    const url = host?.acme?.url;
    const choices = options.choices().filter(({ source, domain }) => {
      const hasProvider = providerOf(domain, shared().providers) !== null;
      return source === 'acme' && hasProvider === (challenge === 'dns') && !whyNotOrdered(domain, url, hasProvider);
    });
    const account = choices.length === 0 ? null : options.account();
    if (host === null || url === undefined || account === null) return null;
    // A new leader waits one turn for records that it may have missed.
    const isLeading = hasLed && mayContinue();
    hasLed = mayContinue();
    if (!isLeading) return pauseMs;

    const entries = choices.flatMap(({ domain, entry, wildcard }) => (wildcard ? [] : (entry ?? { domain })));
    const load = loadOf(options.entries().values(), url, nowMs());
    const due = entries.filter((entry) => isNext(entry, load));
    const mayAsk = nowMs() >= load.pausedUntil && (url !== unasked.url || nowMs() >= unasked.untilMs);
    const unplanned = entries.filter((entry) => mayAsk && !due.includes(entry) && needsRenewalInfo(entry));
    if (due.length > 0) await order(due, orderingOf(host, url, account));
    if (unplanned.length > 0) {
      const { checkRenewals } = await import('./renewal-check.ts');
      const waitMs = await checkRenewals(unplanned.slice(0, maxRenewalChecks), orderingOf(host, url, account));
      unasked = { url, untilMs: nowMs() + waitMs };
    }
    await copyWildcards(choices);
    return pauseMs;
  };
}
