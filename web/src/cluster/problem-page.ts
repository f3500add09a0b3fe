import { appHref } from '../apps/address.ts';
import type { Overview, Problem } from '../client/api.ts';
import { eventsHref } from '../events/address.ts';
import { hostHref } from '../navigation/host-href.ts';
import { logsHref, roleHref } from '../verwalter/roles/links.ts';

export interface ProblemPage {
  readonly href: string;
  readonly title: string;
}

/** Pages about the whole cluster, by kind of problem. */
const pages: Readonly<Record<string, ProblemPage>> = {
  'no-leader': { href: '/election', title: 'Election' },
  'schedule-held': { href: '/roles', title: 'Decide' },
  'node-gone': { href: '/local/peers', title: 'Peers' },
  'agent-silent': { href: '/local/peers', title: 'Peers' },
  'clock-difference': { href: '/local/peers', title: 'Peers' },
  'machine-id-twice': { href: '/local/peers', title: 'Peers' },
  'version-difference': { href: '/local/peers', title: 'Peers' },
};

/** The page with details on a problem, and the events around its start. */
export function pagesOf(problem: Problem, overview: Overview): readonly ProblemPage[] {
  const { app = null, host, since } = problem;
  const own = app === null ? pageOf(problem, overview) : { href: appHref(app), title: `App ${app}` };
  const events = { href: eventsHref(app === null ? { host } : { app }, since), title: 'What happened then' };
  return own === null ? [events] : [own, events];
}

function pageOf({ kind, role, host }: Problem, { self, nodes }: Overview): ProblemPage | null {
  if (role !== null) {
    if (kind === 'render-failed') return { href: logsHref(role), title: 'Render log' };
    return { href: roleHref(role), title: `Role ${role}` };
  }
  const known = Object.hasOwn(pages, kind) ? pages[kind] : undefined;
  if (known !== undefined) return known;
  const node = nodes.find(({ hostname }) => hostname === host);
  if (node === undefined || !node.reachable) return null;
  const path = '/local/status';
  return { href: node.id === self ? path : hostHref(node, path), title: `Host ${node.hostname}` };
}
