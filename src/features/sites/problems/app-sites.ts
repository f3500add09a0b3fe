import { declaring } from '../../../agent/problems/model/declaration.ts';
import type { NodeFacts } from '../../../agent/problems/model/facts.ts';
import type { Finding } from '../../../agent/problems/model/problem.ts';
import { isSameBuild, siteAppOf } from '../../../apps/model/site-releases.ts';
import { type AppState, appsOf } from '../../../apps/model/state.ts';
import { ownEntry } from '../../../base/own-entry.ts';
import type { SiteView } from '../../../datacenters/api.ts';
import { datacenterKinds } from './link-kinds.ts';

const declared = declaring(datacenterKinds);

/** Apps with `sites` whose other sites have got another deployment. */
export function appSiteFindings({ apps, datacenters }: Pick<NodeFacts, 'apps' | 'datacenters'>): readonly Finding[] {
  const heard = (datacenters?.sites ?? []).filter(({ state }) => state === 'reachable');
  return heard.flatMap((site) => appsOf(apps?.held ?? null).flatMap((app) => differences(app, site)));
}

function differences(state: AppState, { name: site, figures }: SiteView): readonly Finding[] {
  const { name: app, sites } = state;
  const theirs = sites?.names.includes(site) ? ownEntry(figures?.apps, app) : undefined;
  const own = theirs && siteAppOf(state);
  if (sites === undefined || theirs === undefined || own === undefined) return [];
  const common = { host: null, role: app, app, subject: `${app} ${site}` };
  const found: Finding[] = [];
  if (!isSameBuild(own, theirs)) {
    const message = `${app} serves other images in ${sites.here} than in ${site}.`;
    found.push({ ...common, ...declared('sites-differ', { app, site }), message });
  }
  if (own.jobs === sites.here && theirs.jobs === site) {
    const message = `The jobs of ${app} run twice, in ${sites.here} and in ${site}.`;
    found.push({ ...common, ...declared('jobs-twice'), message });
  }
  return found;
}
