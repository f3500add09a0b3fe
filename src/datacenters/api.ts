// The answer of GET /v1/datacenters. The web UI and the command line use it too.
import type { ByName, Grant, Request, SiteFigures } from './report.ts';

export interface DatacentersView {
  /** Null: this site has no name, and therefore no links. */
  readonly self: string | null;
  /** This site first. */
  readonly sites: readonly SiteView[];
  readonly deals: readonly DealView[];
  /** What is wrong apart from the state of a site. */
  readonly problems: readonly string[];
  /** Connections that the node which keeps the links has refused because of their key or their number. */
  readonly refused: number;
}

export interface SiteView {
  readonly name: string;
  readonly state: 'here' | 'reachable' | 'leaderless' | 'silent' | 'incompatible';
  /** The scheduler has taken over its work, and has not given it back yet. */
  readonly lost: boolean;
  readonly version: string | null;
  /** Null: it has not reported since this site's leader changed. */
  readonly figures: SiteFigures | null;
  /** Age of the figures. */
  readonly age_ms: number | null;
  /** None of its rounds has succeeded for five minutes. */
  readonly stale: boolean;
  /** Null for this site. */
  readonly link: LinkView | null;
}

export interface LinkView {
  /** Since we last heard it. */
  readonly silent_ms: number;
  /** Since it last heard us. */
  readonly heard_us_ms: number | null;
  /** Since each third site last heard it. */
  readonly heard_by: ByName<number>;
  readonly rtt_ms: number | null;
  /** Its clock minus ours. */
  readonly skew_ms: number | null;
  /** These three cover the last hour. Bytes are compressed, without TLS and TCP. */
  readonly silences: number;
  readonly bytes_sent: number;
  readonly bytes_received: number;
  /** Why the last attempt to dial it failed. */
  readonly problem: string | null;
}

export interface DealView {
  readonly role: string;
  readonly lender: string;
  readonly borrower: string;
  readonly asked: Request['instances'];
  readonly granted: Grant['instances'];
  /** Since this leader first saw the grant. */
  readonly for_ms: number | null;
  /** Since the other site was last heard, which renews the lease. */
  readonly renewed_ms: number;
}

/** Whether the figures of a site describe the past. */
export function isOutdated({ state }: SiteView): boolean {
  return state !== 'here' && state !== 'reachable';
}

/** "14 (4 lent, 3 taken over)" or "10 + 4 borrowed"; empty if the site does not have the role. */
export function roleText(figures: SiteFigures['roles'][string] | undefined): string {
  if (figures === undefined) return '';
  const { instances = 0, lent = 0, borrowed = 0, taken_over = 0 } = figures;
  const parts = Object.entries({ lent, 'taken over': taken_over }).flatMap(([name, count]) =>
    count > 0 ? `${count} ${name}` : [],
  );
  return `${instances}${parts.length > 0 ? ` (${parts.join(', ')})` : ''}${borrowed > 0 ? ` + ${borrowed} borrowed` : ''}`;
}

export function dealText({ role, lender, borrower, asked, granted }: DealView): string {
  if (granted === 0) return `${borrower} asks ${lender} for ${asked} ${role}`;
  return `${lender} runs ${granted} ${role} for ${borrower}${asked === granted ? '' : ` (asked for ${asked})`}`;
}
