// Combines the schedule, the settings and the reports of the agents into what is known about each router.

import { isIP } from 'node:net';
import { scopeOf } from '../../apps/model/address-scope.ts';
import type { Readiness } from '../../apps/router/readiness.ts';
import type { RouterView } from './api.ts';
import type { RouterReport } from './messages.ts';
import type { IngressSettings } from './settings.ts';

export interface RouterHost {
  readonly hostname: string;
  readonly id: string;
  /** In the cluster. */
  readonly address: string;
  readonly port: number;
  readonly isDrained: boolean;
}

export interface Observed extends RouterHost {
  /** Null: its agent has not answered. */
  readonly report: RouterReport | null;
  readonly readiness: Readiness;
}

export function routerViews(
  all: readonly Observed[],
  { floating, given, owned }: Pick<IngressSettings, 'floating' | 'given' | 'owned'>,
): readonly RouterView[] {
  const isFloating = (ip: string): boolean => floating.some((each) => each.ip === ip);
  const found = all.map(({ hostname, id, address, report }) => {
    const last = [...owned].flatMap(([ip, owner]) => (owner === hostname ? ip : []));
    const known = [...new Set([address, ...(report?.addresses ?? last)])].filter((ip) => !isFloating(ip));
    const open = known.filter((ip) => scopeOf(ip) === 'public');
    const chosen = given.get(id) ?? [4, 6].flatMap((family) => open.find((ip) => isIP(ip) === family) ?? []);
    return { known: [...new Set([...known, ...chosen])], chosen };
  });
  // A private address belongs in DNS only if the whole cluster serves a private network.
  const isPublic = found.some(({ chosen }) => chosen.some((ip) => scopeOf(ip) === 'public'));
  return all.map(({ hostname, address, isDrained, report, readiness }, index) => {
    const { known = [], chosen = [] } = found[index] ?? {};
    return {
      hostname,
      // The router itself learns of a drain only from the next schedule.
      readiness: isDrained && readiness === 'ready' ? 'drained' : readiness,
      addresses: chosen.length > 0 || isPublic ? chosen : [address],
      known,
      hasDnsHook: report?.hasDnsHook ?? null,
      holds: report?.holds ?? null,
      floating: report?.floating ?? null,
    };
  });
}
