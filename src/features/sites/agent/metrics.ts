import type { DatacentersView } from '../../../datacenters/api.ts';
import type { LinkKeeper } from '../../../datacenters/shell.ts';
import type { OwnMetric } from '../../../native/scanner.ts';

/** The group `datacenters`, with a series for each other site. */
export function linkMetrics(keeper: LinkKeeper): readonly OwnMetric[] {
  const { sites, deals } = keeper.view([]);
  return sites.flatMap(({ name: site, state, link }) => {
    if (link === null) return [];
    const { sent, received } = keeper.traffic.all(site);
    const levels = {
      reachable: Number(state === 'reachable'),
      silent: Number(state === 'silent'),
      ...(link.rtt_ms === null ? {} : { roundtrip: link.rtt_ms }),
      lent: granted(deals.filter(({ borrower }) => borrower === site)),
      borrowed: granted(deals.filter(({ lender }) => lender === site)),
    };
    const counts = {
      silences: keeper.links.sites.get(site)?.allSilences ?? 0,
      bytes_sent: sent,
      bytes_received: received,
    };
    const metrics = (kind: OwnMetric['kind'], values: object): readonly OwnMetric[] =>
      Object.entries(values).map(([name, value]) => ({ group: 'datacenters', name, kind, value, labels: { site } }));
    return [...metrics('integer', levels), ...metrics('counter', counts)];
  });
}

function granted(deals: DatacentersView['deals']): number {
  return deals.reduce((sum, deal) => sum + deal.granted, 0);
}
