// Asks the routers of linked sites. It asks only addresses that a name lists, so a site cannot direct it anywhere.

import type { Records } from '../../../apps/model/records.ts';
import type { Readiness } from '../../../apps/router/readiness.ts';
import { errorText } from '../../../base/error-text.ts';
import { siteAddressRecords } from '../records.ts';
import type { IngressSettings } from '../settings.ts';
import { claimedAddresses, type Links, lostAddresses, releasedAddresses, unheardAddresses } from './other-sites.ts';

export interface SiteWatchOptions {
  readonly links: () => Promise<Links>;
  readonly ask: (ip: string) => Promise<Readiness>;
  readonly records: Pick<Records, 'setWithoutMajority'>;
  readonly shared: () => IngressSettings;
  readonly log: (line: string) => void;
  readonly nowMs?: () => number;
}

/** What the follower needs to know. */
export interface OtherSites {
  /** All addresses that they report. */
  readonly reported: readonly string[];
  /** A linked site is not heard. It may be alive, and take this one for lost. */
  readonly isDoubtful: boolean;
  /** The recorded addresses of such sites. */
  readonly unheard: readonly string[];
  /** Those of them at which no router serves. */
  readonly lost: readonly string[];
}

export const noOtherSites: OtherSites = { reported: [], isDoubtful: false, unheard: [], lost: [] };

/** The function in the result takes the addresses in all names that no own router has, or null before any was read. */
export function siteWatch(options: SiteWatchOptions): (listed: readonly string[] | null) => Promise<OtherSites> {
  const { ask, records, shared, log, nowMs = Date.now } = options;
  let failingSince = new Map<string, number>();
  return async (listed) => {
    const observations = { links: await options.links(), recorded: shared().ofSites };
    const [unheard, claimed, startMs] = [
      unheardAddresses(observations),
      claimedAddresses(observations, listed ?? []),
      nowMs(),
    ];
    const asked = [...unheard.filter((ip) => listed?.includes(ip) ?? true), ...claimed.keys()];
    const answers = new Map(await Promise.all(asked.map(async (ip) => [ip, await ask(ip)] as const)));
    const failing = unheard.filter((ip) => answers.get(ip) === 'down' || answers.get(ip) === 'isolated');
    failingSince = new Map(failing.map((ip) => [ip, failingSince.get(ip) ?? startMs]));
    // An address that has never answered proves nothing by its silence: it may be behind a firewall, or somebody else's.
    const changes = [
      ...releasedAddresses(observations, listed).map((ip) => [ip, null] as const),
      ...[...claimed].filter(([ip]) => answers.get(ip) !== 'down'),
    ].map(([ip, site]) => siteAddressRecords.change(ip, site));
    if (changes.length > 0)
      await records.setWithoutMajority(Object.assign({}, ...changes)).catch((error) => log(`DNS: ${errorText(error)}`));
    const { sites } = observations.links;
    return {
      reported: sites.flatMap(({ addresses }) => addresses).sort(),
      isDoubtful: unheard.length > 0 || sites.some(({ isHeard }) => !isHeard),
      unheard,
      lost: lostAddresses(observations, failingSince, { startMs, nowMs: nowMs() }),
    };
  };
}
