export interface PageEntry {
  readonly path: string;
  readonly title: string;
}

/** An entry of the menu. It opens its first page; the others are tabs. */
export interface Section {
  readonly title: string;
  /** `scheduler`: absent on an agent that only monitors. */
  readonly scope: 'scheduler' | 'cluster' | 'host';
  readonly pages: readonly [PageEntry, ...PageEntry[]];
}

export const sections: readonly Section[] = [
  { title: 'Overview', scope: 'scheduler', pages: [{ path: '/', title: 'Overview' }] },
  { title: 'Apps', scope: 'scheduler', pages: [{ path: '/apps', title: 'Apps' }] },
  { title: 'Events', scope: 'scheduler', pages: [{ path: '/events', title: 'Events' }] },
  { title: 'Alerts', scope: 'cluster', pages: [{ path: '/alerts', title: 'Alerts' }] },
  { title: 'Data centres', scope: 'scheduler', pages: [{ path: '/datacenters', title: 'Data centres' }] },
  {
    title: 'Services',
    scope: 'scheduler',
    pages: [
      { path: '/roles', title: 'Roles' },
      { path: '/services', title: 'Services' },
      { path: '/servers', title: 'Hosts' },
      { path: '/images', title: 'Images' },
      { path: '/logs', title: 'Logs' },
    ],
  },
  {
    title: 'All hosts',
    scope: 'cluster',
    pages: [
      { path: '/remote/grid', title: 'Hosts' },
      { path: '/remote/containers', title: 'Containers' },
      { path: '/local/peers', title: 'Peers' },
      { path: '/remote/list', title: 'Connections' },
      { path: '/remote/enable', title: 'Enable' },
    ],
  },
  {
    title: 'Scheduler',
    scope: 'scheduler',
    pages: [
      { path: '/cluster', title: 'Cluster' },
      { path: '/why', title: 'Why' },
      { path: '/convergence', title: 'Convergence' },
      { path: '/diff', title: 'Schedule diff' },
      { path: '/verwalter/time-travel', title: 'Time travel' },
      { path: '/verwalter/dry-run', title: 'Dry run' },
      { path: '/election', title: 'Election' },
      { path: '/backups', title: 'Backups' },
      { path: '/api-links', title: 'API' },
    ],
  },
  {
    title: 'Status',
    scope: 'host',
    pages: [
      { path: '/local/status', title: 'Status' },
      { path: '/local/pressure', title: 'Pressure' },
      { path: '/local/network', title: 'Network' },
    ],
  },
  {
    title: 'Processes',
    scope: 'host',
    pages: [
      { path: '/local/processes', title: 'Processes' },
      { path: '/local/cgroups', title: 'Cgroups' },
    ],
  },
  {
    title: 'Metrics',
    scope: 'host',
    pages: [
      { path: '/local/metrics', title: 'Metrics' },
      { path: '/local/states', title: 'States' },
    ],
  },
];

/** They leave out the id of the host and the cost of its agent. A person who sees only some apps is offered only these. */
export const aboutApps: readonly string[] = ['/', '/apps', '/events', '/alerts'];

/** Detail pages, which open from the list on their parent page. */
const details: readonly (PageEntry & { readonly parent: string })[] = [
  { path: '/local/process_metrics', title: 'Process', parent: '/local/processes' },
  { path: '/app', title: 'App', parent: '/apps' },
  { path: '/role', title: 'Role', parent: '/roles' },
  { path: '/logs/tail', title: 'Log', parent: '/logs' },
  { path: '/container-log', title: 'Output', parent: '/' },
  { path: '/terminal', title: 'Terminal', parent: '/' },
];

export function parentOf(path: string): string {
  return details.find((page) => page.path === path)?.parent ?? path;
}

export function sectionOf(path: string): Section | undefined {
  return sections.find(({ pages }) => pages.some((page) => page.path === parentOf(path)));
}

/** Returns null for the home page and for unknown paths. */
export function titleOf(path: string): string | null {
  if (path === '/') return null;
  return [...details, ...sections.flatMap(({ pages }) => pages)].find((page) => page.path === path)?.title ?? null;
}

export function isScheduling(path: string): boolean {
  return sectionOf(path)?.scope === 'scheduler';
}
