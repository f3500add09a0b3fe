import type { SiteView } from '../../datacenters/api.ts';
import type { NodeFacts } from './facts.ts';
import type { Finding } from './problem.ts';

/** A new leader needs a few seconds to connect. */
const afterMs = 10_000;

/** Other data centres that are not reachable, and mistakes in the links. */
export function datacenterFindings({
  datacenters,
  nowMs,
}: Pick<NodeFacts, 'datacenters' | 'nowMs'>): readonly Finding[] {
  return [
    ...(datacenters?.sites ?? []).flatMap((site) => siteFindings(site, nowMs)),
    ...(datacenters?.problems ?? []).map(
      (problem): Finding => ({
        kind: 'datacenters',
        severity: 'error',
        subject: problem.split(': ')[0] ?? '',
        message: `The links to other data centres have a problem: ${problem}`,
        afterMs,
        advice: 'Compare the names, addresses and keys in all data centres: stellwerk link',
      }),
    ),
  ];
}

function siteFindings({ name, state, link, stale, version }: SiteView, nowMs: number): readonly Finding[] {
  if (link === null) return [];
  const site = { host: null, subject: name, severity: 'warning', afterMs } as const;
  const lookThere = `Run stellwerk status in ${name}.`;
  switch (state) {
    case 'silent': {
      const witnesses = Object.entries(link.heard_by).flatMap(([other, agoMs]) => (agoMs < 30_000 ? [other] : []));
      const details = [
        link.problem ?? [],
        witnesses.length === 0 ? [] : `still heard by ${witnesses.join(', ')}`,
      ].flat();
      return [
        {
          ...site,
          kind: 'datacenter-silent',
          severity: 'error',
          sinceMs: nowMs - link.silent_ms,
          message: `The data centre ${name} is silent${details.length === 0 ? '' : ` (${details.join('; ')})`}.`,
          advice: `Check it and the network. If it is gone for good: stellwerk link --forget ${name}`,
        },
      ];
    }
    case 'leaderless':
      return [
        {
          ...site,
          kind: 'datacenter-leaderless',
          message: `The data centre ${name} has no leader.`,
          advice: lookThere,
        },
      ];
    case 'incompatible': {
      const message = `The data centre ${name} has version ${version}, which cannot be linked with this one.`;
      return [{ ...site, kind: 'datacenter-incompatible', message, advice: 'Upgrade the older data centre.' }];
    }
    default: {
      const message = `The scheduler of the data centre ${name} has not published a schedule for five minutes.`;
      return stale ? [{ ...site, kind: 'datacenter-stale', message, advice: lookThere }] : [];
    }
  }
}
