import { advice, stellwerk } from '../../../base/advice.ts';
import { kind } from './declaration.ts';

interface OfSite {
  readonly name: string;
}

/** A new leader needs a few seconds to connect. */
const common = { afterMs: 10_000, page: 'datacenters' } as const;

const lookThere = ({ name }: OfSite) => advice`Run ${stellwerk('status')} in ${name}.`;

export const datacenterKinds = {
  'datacenter-silent': kind<OfSite>({
    isOutage: true,
    ...common,
    severity: 'error',
    advice: ({ name }) =>
      advice`Check it and the network. If it is gone for good: ${stellwerk('sites', 'remove', name)}`,
    manual: '[another data centre](datacenters.md#see-all-sites) is silent',
  }),
  'datacenter-leaderless': kind<OfSite>({
    ...common,
    severity: 'warning',
    advice: lookThere,
    manual: 'another data centre has no leader',
  }),
  'datacenter-incompatible': kind({
    ...common,
    severity: 'warning',
    advice: 'Upgrade the older data centre.',
    manual: 'another data centre has no protocol in common with this one',
  }),
  'datacenter-stale': kind<OfSite>({
    ...common,
    severity: 'warning',
    advice: lookThere,
    manual: 'another data centre has a failing scheduler',
  }),
  datacenters: kind({
    ...common,
    severity: 'error',
    advice: advice`Compare the names, addresses and keys in all data centres: ${stellwerk('sites', 'list')}`,
    manual:
      'an address has never answered, the port is in use, two data centres have one name, or a report is too large',
  }),
};
