import { groupBy } from '../../base/group-by.ts';
import { declared } from './kinds/all.ts';
import type { NodeFacts } from './model/facts.ts';
import type { Finding } from './model/problem.ts';

/** The leader reports it. */
export function proxyFindings({ apps }: Pick<NodeFacts, 'apps'>): readonly Finding[] {
  const routers = Object.entries(apps?.state?.hosts ?? {}).filter(([, { proxies }]) => proxies !== undefined);
  const groups = groupBy(routers, ([, { proxies = '' }]) => proxies);
  if (groups.size < 2) return [];
  const lists = [...groups].map(([proxies, same]) => `${same.map(([name]) => name).join(', ')}: ${proxies}`);
  const message = `The routers trust different proxies, so they can see different clients and schemes (${lists.join('; ')})`;
  return [{ ...declared('proxies-differ'), host: null, message }];
}
