import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { repeater } from '../../base/repeater.ts';
import type { Route } from '../../http/route.ts';
import type { OwnMetric } from '../../native/scanner.ts';
import type { CertificateView } from '../model/api.ts';
import { type Account, accountOf } from './account.ts';
import { whyNotOrdered } from './authority.ts';
import { isCatalogComplete, type Records, readCatalog } from './catalog.ts';
import { copiesIn } from './copies.ts';
import { type Choice, choose, lifeLeft, type TlsSite, viewOf, warningOf } from './decide.ts';
import { fileNameOf, type KeyFileOptions, keyFiles } from './key-files.ts';
import { orderer } from './orderer.ts';
import { certificateRoutes } from './routes.ts';
import type { SelfCheck } from './self-check.ts';

export interface CertificateOptions extends KeyFileOptions, Pick<SelfCheck, 'resolve'> {
  /** The keys of the cluster. */
  readonly keys: readonly Uint8Array[];
  readonly records: Records;
  /** Called when a site has another certificate. */
  readonly rerender: () => void;
  readonly log: (line: string) => void;
  readonly nowMs?: () => number;
}

export interface Certificates {
  readonly routes: readonly Route[];
  want(sites: readonly TlsSite[]): void;
  /** The file that this host has for each domain. */
  files(): Readonly<Record<string, string>>;
  thumbprint(): string | null;
  views(domains?: readonly string[]): readonly CertificateView[];
  /** About certificates that expire soon. Only the leader has them. */
  warnings(): readonly string[];
  metrics(): readonly OwnMetric[];
  stop(): void;
}

/** Records that were published together arrive one by one. */
const gatherMs = 500;
/** The choice for a site also changes when a certificate expires. */
const reviewMs = 60_000;

export function startCertificates(options: CertificateOptions, isRouterUp: () => boolean): Certificates {
  const { settings, records, keys, nowMs = Date.now } = options;
  const files = keyFiles(options);
  const copies = copiesIn(files, nowMs);
  let catalog = readCatalog(records);
  let changes = 0;
  let sites: readonly TlsSite[] = [];
  let served: Readonly<Record<string, string>> = {};
  let derived: Account | null = null;
  let isStopped = false;

  function account(): Account | null {
    if (keys[0] !== undefined) derived ??= accountOf(keys[0]);
    return derived;
  }

  function choices(): readonly Choice[] {
    return sites.map((site) => choose(site, catalog, nowMs()));
  }

  function available(): Readonly<Record<string, string>> {
    const found = choices().flatMap(({ domain, entry }) => {
      const digest = [entry?.issued?.digest, entry?.previous].find((each) => each !== undefined && files.has(each));
      return digest === undefined ? [] : [[domain, fileNameOf(digest)]];
    });
    return Object.fromEntries(found);
  }

  async function follow(): Promise<number | null> {
    for (let seen = -1; seen !== changes; await sleep(gatherMs, undefined, { ref: false })) seen = changes;
    if (isStopped || settings() === null) return null;
    const pauseMs = await copies.update(catalog, isCatalogComplete(records));
    const before = served;
    served = available();
    if (!isDeepStrictEqual(before, served)) options.rerender();
    ordering.wake();
    return pauseMs ?? (sites.length > 0 ? reviewMs : null);
  }

  function obstacleOf({ domain, source, entry }: Choice): string | null {
    if (copies.isLost(entry?.issued?.digest)) return 'this host cannot get it from any other agent over TLS';
    if (source === 'own') return null;
    if (keys.length === 0) return 'ordering needs a cluster key (--cluster-key-file)';
    return whyNotOrdered(domain, settings()?.acme?.url) ?? ordering.problem();
  }

  function views(domains?: readonly string[]): readonly CertificateView[] {
    const added = [...catalog.own].map(([domain, entry]): Choice => ({ domain, source: 'own', entry }));
    const byDomain = new Map([...added, ...choices()].map((choice) => [choice.domain, choice]));
    return (domains ?? [...byDomain.keys()].sort())
      .flatMap((domain) => byDomain.get(domain) ?? [])
      .map((choice) => viewOf(choice, obstacleOf(choice), nowMs()));
  }

  const report = (problem: string): void => options.log(`certificates: ${problem}`);
  const isReady = (): boolean => !isStopped && isRouterUp();
  const following = repeater(follow, report);
  const ordering = repeater(
    orderer({ ...options, files, nowMs, choices, account, isReady, isLost: copies.isLost }),
    report,
  );
  const unsubscribe = records.onChange(() => {
    const before = catalog;
    catalog = readCatalog(records);
    if (isDeepStrictEqual(before, catalog)) return;
    changes += 1;
    following.wake();
  });

  return {
    routes: [...certificateRoutes({ settings, records, files, views, nowMs }), ...files.routes],
    want(all) {
      sites = all.filter(({ tls }) => tls !== 'off');
      served = available();
      following.wake();
    },
    files: () => served,
    thumbprint: () => (sites.length === 0 ? null : (account()?.thumbprint ?? null)),
    views,
    warnings: () =>
      options.peers.leadership().role === 'leader' ? choices().flatMap((each) => warningOf(each, nowMs()) ?? []) : [],
    metrics: () => choices().flatMap((choice) => metricsOf(choice, nowMs())),
    stop() {
      isStopped = true;
      unsubscribe();
      following.stop();
      ordering.stop();
    },
  };
}

function metricsOf({ domain, entry }: Choice, nowMs: number): readonly OwnMetric[] {
  if (entry?.issued === undefined) return [];
  const series = { group: 'certificate', kind: 'integer', labels: { domain } } as const;
  return [
    { ...series, name: 'certificate.percent_left', value: Math.floor(100 * lifeLeft(entry.issued, nowMs)) },
    { ...series, name: 'certificate.not_after', value: Math.floor(entry.issued.notAfter / 1000) },
  ];
}
