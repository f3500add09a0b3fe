import { declaring } from '../../../agent/problems/model/declaration.ts';
import type { NodeFacts } from '../../../agent/problems/model/facts.ts';
import type { Finding } from '../../../agent/problems/model/problem.ts';
import type { SiteView } from '../../../datacenters/api.ts';
import { datacenterKinds } from './link-kinds.ts';

const declared = declaring(datacenterKinds);

/** Other data centres that are not reachable, and mistakes in the links. */
export function datacenterFindings({
  datacenters,
  apps,
  nowMs,
}: Pick<NodeFacts, 'datacenters' | 'apps' | 'nowMs'>): readonly Finding[] {
  const standbysFor = ({ name }: SiteView): readonly string[] =>
    Object.entries(apps?.standbys?.apps ?? {}).flatMap(([app, { site, role }]) =>
      site === name && role === 'standby' ? app : [],
    );
  return [
    ...(datacenters?.sites ?? []).flatMap((site) => siteFindings(site, standbysFor(site), nowMs)),
    ...(datacenters?.problems ?? []).map(
      (problem): Finding => ({
        ...declared('datacenters'),
        subject: problem.split(': ')[0] ?? '',
        message: `The links to other data centres have a problem: ${problem}`,
      }),
    ),
  ];
}

function siteFindings(
  { name, state, link, stale, version }: SiteView,
  standbys: readonly string[],
  nowMs: number,
): readonly Finding[] {
  if (link === null) return [];
  const site = { host: null, subject: name };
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
          ...declared('datacenter-silent', { name, standbys }),
          sinceMs: nowMs - link.silent_ms,
          message: `The data centre ${name} is silent${details.length === 0 ? '' : ` (${details.join('; ')})`}.`,
        },
      ];
    }
    case 'leaderless': {
      const message = `The data centre ${name} has no leader.`;
      return [{ ...site, ...declared('datacenter-leaderless', { name }), message }];
    }
    case 'incompatible': {
      const message = `The data centre ${name} has version ${version}, which cannot be linked with this one.`;
      return [{ ...site, ...declared('datacenter-incompatible'), message }];
    }
    default: {
      const message = `The scheduler of the data centre ${name} has not published a schedule for five minutes.`;
      return stale ? [{ ...site, ...declared('datacenter-stale', { name }), message }] : [];
    }
  }
}
