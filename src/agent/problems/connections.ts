// An app has so many connections that a host limits them.
import type { NodeFacts } from './facts.ts';
import { declared } from './kinds/all.ts';
import type { Finding } from './problem.ts';

export function routerFullFindings({ apps }: Pick<NodeFacts, 'apps'>): readonly Finding[] {
  if (!apps?.overload) return [];
  const { refused, holders, app: ofApp, shared } = apps.overload;
  // The requests for static files have no connection to a program.
  const app = holders[0]?.app ?? refused[0] ?? '';
  const held = holders.map((each) => `${each.app} has ${each.connections}`).join(', ');
  return [
    {
      ...declared('router-full', { app }),
      app,
      subject: app,
      message: `The router refuses requests for ${refused.join(', ')}, because too many are open${held && `: ${held}`}. The limits are ${ofApp} for one app and ${shared} for all, plus a reserve for each`,
    },
  ];
}
