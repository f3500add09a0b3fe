// Which certificate a site uses, and when it is renewed.

import type { CertificateView } from '../../apps/model/api.ts';
import { wildcardsOf } from '../../apps/model/domain-names.ts';
import type { Site } from '../../apps/model/sites.ts';
import { backoffMs } from '../../base/backoff.ts';
import { formatDuration } from '../../base/durations.ts';
import { utcText } from '../../base/time-text.ts';
import { noAuthority } from './authority.ts';
import type { Catalog, Source } from './catalog.ts';
import type { Entry, Issued } from './records.ts';
import { type Provider, wildcardFor } from './settings.ts';

export interface TlsSite extends Pick<Site, 'tls'> {
  readonly domain: string;
}

export interface Choice {
  readonly domain: string;
  readonly source: Source;
  readonly entry: Entry | undefined;
  /** The ordered certificate that the domain shares. */
  readonly wildcard?: string;
}

/** Parts of the lifetime that are left. */
const left = { renewAtNight: 1 / 3, warn: 1 / 5, renewNow: 1 / 10, overdue: 1 / 20 };
/** Local time. A reload closes idle connections, which disturbs the fewest clients then. */
const nightHours = [2, 3, 4];

/** With `auto`, an own certificate is preferred until it expires. */
export function choose(
  { domain, tls }: TlsSite,
  catalog: Catalog,
  nowMs: number,
  providers: readonly Provider[] = [],
): Choice {
  const own = [domain, ...wildcardsOf(domain).slice(0, 1)].flatMap((name) => catalog.own.get(name) ?? []);
  const valid = own.find(({ issued }) => issued !== undefined && issued.notAfter > nowMs);
  if (valid !== undefined || tls === 'own') return { domain, source: 'own', entry: valid ?? own[0] };
  // The expired one stays until it is replaced, so that the site does not fall back to http.
  const entry = catalog.acme.get(domain);
  const expired = own[0]?.issued;
  const isWaiting = entry?.issued === undefined && expired !== undefined;
  const single = isWaiting ? { ...entry, domain, issued: expired } : entry;
  const wildcard = wildcardFor(domain, providers);
  const shared = catalog.acme.get(wildcard ?? '');
  // If the provider fails, each domain gets a certificate of its own.
  const rest = shared?.issued && lifeLeft(shared.issued, nowMs);
  const isFailing = shared?.failure === undefined ? (rest ?? 1) < left.overdue : (rest ?? 0) < left.renewNow;
  if (wildcard === null || isFailing) return { domain, source: 'acme', entry: single };
  const previous = shared?.previous ?? single?.issued?.digest;
  const used = shared?.issued === undefined ? single : { ...shared, ...(previous && { previous }) };
  return { domain, source: 'acme', entry: used, wildcard };
}

export function lifeLeft({ notBefore, notAfter }: Issued, nowMs: number): number {
  return Math.min(1, Math.max(0, (notAfter - nowMs) / Math.max(1, notAfter - notBefore)));
}

export function isRenewable(issued: Issued, nowMs: number): boolean {
  return lifeLeft(issued, nowMs) <= left.renewAtNight;
}

/** `isLost`: no host has the file of the certificate. */
export function isDue(entry: Entry | undefined, now: Date, isLost: boolean): boolean {
  if (entry?.failure !== undefined) return now.getTime() >= entry.failure.retryAt;
  if (entry?.issued === undefined || entry.order !== undefined || isLost) return true;
  const rest = lifeLeft(entry.issued, now.getTime());
  const planned = entry.renewal?.at;
  return (
    rest < left.renewNow ||
    (planned === undefined ? isRenewable(entry.issued, now.getTime()) && isNight(now) : now.getTime() >= planned)
  );
}

export function isNight(time: Date): boolean {
  return nightHours.includes(time.getHours());
}

export function retryDelayMs(failures: number): number {
  return backoffMs({ firstMs: 60_000, maxMs: 6 * 3_600_000 }, failures);
}

/** The text stays the same until the certificate is replaced, so that it causes one alert. */
export function warningOf({ domain, entry }: Choice, nowMs: number): string | null {
  if (entry?.issued === undefined || lifeLeft(entry.issued, nowMs) >= left.warn) return null;
  return `The certificate of ${domain} is valid only until ${utcText(entry.issued.notAfter)}.`;
}

/** `obstacle`: why this host cannot get or serve the certificate. */
export function viewOf({ domain, source, entry }: Choice, obstacle: string | null, nowMs: number): CertificateView {
  const issued = entry?.issued;
  const problems = [obstacle ?? entry?.failure?.text ?? []].flat();
  if (issued === undefined) {
    if (source === 'own') problems.push(`none was added (stellwerk certificates add ${domain} CERT KEY)`);
  } else if (issued.notAfter <= nowMs) problems.unshift('it has expired');
  else if (lifeLeft(issued, nowMs) < left.warn) {
    problems.unshift(`it expires in ${formatDuration(issued.notAfter - nowMs)}`);
  }
  return {
    domain,
    source,
    notAfter: issued?.notAfter ?? null,
    problem: problems.join('; ') || null,
    ...(problems[0] === noAuthority && { code: 'acme-off' }),
  };
}
