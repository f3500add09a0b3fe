import { kind } from '../../../agent/problems/model/declaration.ts';
import { advice, stellwerk } from '../../../base/advice.ts';

interface OfSite {
  readonly name: string;
}

/** A new leader needs a few seconds to connect. */
const common = { afterMs: 10_000, page: 'datacenters' } as const;

const lookThere = ({ name }: OfSite) => advice`Run ${stellwerk('status')} in ${name}.`;

export const datacenterKinds = {
  'datacenter-silent': kind<OfSite & { readonly standbys?: readonly string[] }>({
    isOutage: true,
    ...common,
    severity: 'error',
    advice: ({ name, standbys = [] }) =>
      standbys.length === 0
        ? advice`Check it and the network. If it is gone for good: ${stellwerk('sites', 'remove', name)}`
        : advice`Check it and the network. This site is its standby for ${standbys.join(', ')}. If it is switched off, you can continue here, with only the data that was copied: ${stellwerk('sites', 'takeover', standbys.length === 1 ? standbys.join() : 'APP')}`,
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
  'sites-differ': kind<{ readonly app: string; readonly site: string }>({
    severity: 'warning',
    // A deployment reaches the sites one after the other.
    afterMs: 120_000,
    page: 'app',
    advice: ({ app, site }) =>
      advice`Compare with ${stellwerk('releases', 'list', app, '--to', site)}. To give all sites one release, run in its project: ${stellwerk('deploy')}`,
    manual: 'the [sites of an app](deploy-sites.md#a-site-is-lost) serve different images; each of them reports it',
  }),
  'jobs-twice': kind({
    ...common,
    severity: 'error',
    page: 'app',
    advice: advice`Put the site for the jobs first in "sites", and run in the project: ${stellwerk('deploy')}`,
    manual: 'two [sites of an app](deploy-sites.md#a-site-is-lost) run its jobs; both report it',
  }),
  datacenters: kind({
    ...common,
    severity: 'error',
    advice: advice`Compare the names, addresses and keys in all data centres: ${stellwerk('sites', 'list')}. If a host has given up its address: ${stellwerk('sites', 'leave', 'HOST')}`,
    manual:
      'an address has never answered, the port is in use, two data centres have one name, or a report is too large',
  }),
};
