import { daemonOf } from '../apps/daemons.ts';
import type { Container, NodeOverview } from '../client/api.ts';

export interface ContainerRow {
  readonly container: Container;
  readonly hostname: string;
  /** False if the node's figures are stale. */
  readonly reachable: boolean;
}

export interface ContainerGroup {
  readonly process: string;
  readonly rows: readonly ContainerRow[];
  readonly running: number;
  readonly cpuShare: number | null;
  readonly memoryBytes: number | null;
  readonly restarts: number;
}

export type SortKey = 'name' | 'node' | 'state' | 'pid' | 'cpu' | 'memory' | 'restarts' | 'uptime';

export interface Sort {
  readonly key: SortKey;
  readonly descending: boolean;
}

/** The first click sorts numbers descending and text ascending. The second click reverses the order. */
export function nextSort(sort: Sort, key: SortKey): Sort {
  if (sort.key === key) return { key, descending: !sort.descending };
  return { key, descending: key === 'cpu' || key === 'memory' || key === 'restarts' || key === 'uptime' };
}

export function containerGroups(nodes: readonly NodeOverview[], filter: string, sort: Sort): ContainerGroup[] {
  const words = filter
    .toLowerCase()
    .split(/\s+/)
    .filter((word) => word !== '');
  const byProcess = new Map<string, ContainerRow[]>();
  for (const node of nodes) {
    for (const container of node.containers) {
      const row = { container, hostname: node.hostname, reachable: node.reachable };
      if (!words.every((word) => haystack(row).includes(word))) continue;
      const rows = byProcess.get(daemonOf(container));
      if (rows) rows.push(row);
      else byProcess.set(daemonOf(container), [row]);
    }
  }
  return [...byProcess.keys()].sort().map((process) => {
    const rows = (byProcess.get(process) ?? []).sort((a, b) => compareRows(a, b, sort));
    const containers = rows.map((row) => row.container);
    return {
      process,
      rows,
      running: containers.filter((container) => container.phase === 'running').length,
      cpuShare: sumKnown(containers.map((container) => container.cpuShare)),
      memoryBytes: sumKnown(containers.map((container) => container.memoryBytes)),
      restarts: containers.reduce((total, container) => total + container.restarts, 0),
    };
  });
}

function haystack({ container, hostname }: ContainerRow): string {
  const adopted = container.adopted ? 'adopted' : '';
  return `${container.name} ${hostname} ${container.phase} ${container.pid ?? ''} ${adopted}`.toLowerCase();
}

function sumKnown(values: readonly (number | null)[]): number | null {
  const known = values.filter((value) => value !== null);
  return known.length === 0 ? null : known.reduce((total, value) => total + value, 0);
}

function compareRows(a: ContainerRow, b: ContainerRow, sort: Sort): number {
  const order = compareKey(sortValue(a, sort.key), sortValue(b, sort.key), sort.descending);
  return order || a.hostname.localeCompare(b.hostname) || a.container.instance - b.container.instance;
}

type SortValue = string | number | null;

function sortValue({ container, hostname }: ContainerRow, key: SortKey): SortValue {
  switch (key) {
    case 'name':
      return container.instance;
    case 'node':
      return hostname;
    case 'state':
      return container.phase;
    case 'pid':
      return container.pid;
    case 'cpu':
      return container.cpuShare;
    case 'memory':
      return container.memoryBytes;
    case 'restarts':
      return container.restarts;
    case 'uptime':
      return container.startedAtMs === null ? null : -container.startedAtMs;
    default:
      return key satisfies never;
  }
}

/** Unknown values sort last in both directions. */
function compareKey(a: SortValue, b: SortValue, descending: boolean): number {
  if (a === null || b === null) return Number(a === null) - Number(b === null);
  const order = typeof a === 'number' && typeof b === 'number' ? a - b : String(a).localeCompare(String(b));
  return descending ? -order : order;
}
