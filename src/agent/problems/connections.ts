// An app has so many connections that a host limits them, or cannot look up its names.
import { appOfSandbox } from '../../apps/model/names.ts';
import type { Crowding } from '../../lithos/tracking/api.ts';
import { declared } from './kinds/all.ts';
import type { NodeFacts } from './model/facts.ts';
import type { Finding } from './model/problem.ts';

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

export function crowdingFindings({ tree }: Pick<NodeFacts, 'tree'>): readonly Finding[] {
  return tree.kind === 'answers' ? (tree.crowdings ?? []).map(crowdingFinding) : [];
}

function crowdingFinding({ sandbox, connections, available, destination, isRefused }: Crowding): Finding {
  const name = sandbox && (appOfSandbox(sandbox) ?? sandbox);
  const amount = `about ${Number(connections.toPrecision(2))} of ${available}`;
  if (destination !== undefined) {
    const address = `${destination.host}:${destination.port}`;
    return {
      ...declared('source-ports-low'),
      sandbox,
      subject: `${name} ${address}`,
      message: `${name} uses ${amount} source ports of this host for ${address}${isRefused ? ', so its new connections to that address are refused' : ''}`,
    };
  }
  const cause = name === null ? `${amount} belong to no container` : `${name} has ${amount}`;
  return {
    ...declared('tracking-full', { isRefused, entries: 2 * available }),
    sandbox,
    subject: name ?? '',
    message: `The kernel's table of tracked connections is nearly full: ${cause}${isRefused ? ', so the connections that it opens are refused' : ''}`,
  };
}

export function nameServerFindings({ tree }: Pick<NodeFacts, 'tree'>): readonly Finding[] {
  return Object.entries((tree.kind === 'answers' && tree.nameServerFailures) || {}).map(([sandbox, reason]) => {
    const name = appOfSandbox(sandbox) ?? sandbox;
    const message = `The names of ${name} are only in /etc/hosts, and not in DNS: ${reason}`;
    return { ...declared('name-server-down'), sandbox, subject: name, message };
  });
}
