import { roughDuration } from '../../../base/durations.ts';
import { type DatacentersView, dealText, isOutdated, roleText, type SiteView } from '../../../datacenters/api.ts';
import { aligned } from '../../../terminal/table.ts';

/** A line for each data centre, then one for the errors of each other one, and one for each request or grant. */
export function datacenterLines({ sites, deals }: DatacentersView): readonly string[] {
  const errors = sites.flatMap(({ name, state, figures }) =>
    state === 'reachable' && figures?.first_error
      ? `${name}: ${figures.first_error}${figures.errors > 1 ? ` (and ${figures.errors - 1} more)` : ''}`
      : [],
  );
  return [...aligned(sites.map(cellsOf)), ...errors, ...deals.map(dealText)];
}

function stateText({ state, link, lost }: SiteView): string {
  if (state === 'reachable') return `${lost ? 'returning' : state} ${link?.rtt_ms} ms`;
  return state === 'silent' ? `${lost ? 'lost, silent' : state} ${roughDuration(link?.silent_ms ?? 0)}` : state;
}

function cellsOf(site: SiteView): readonly string[] {
  const { name, figures } = site;
  if (figures === null) return [name, stateText(site), 'no report yet'];
  const { nodes, leader, cpu, errors, roles } = figures;
  const counts = Object.entries(roles).map(([role, each]) => `${role} ${roleText(each)}`);
  return [
    name,
    stateText(site),
    `${isOutdated(site) ? 'last: ' : ''}${nodes.alive} of ${nodes.known} hosts`,
    isOutdated(site) ? '' : leader === '' ? 'no leader' : `leader ${leader}`,
    cpu === null ? '' : `cpu ${Math.round((100 * cpu.used) / Math.max(1, cpu.total))} %`,
    [...(errors === 0 ? [] : [`${errors} error${errors === 1 ? '' : 's'}`]), ...counts].join('; '),
  ];
}
