// The words for a process that the commands and the web UI share.
import type { AppView, ProcessUsage, ProcessView, ReleaseView, UsageView } from './api.ts';
import type { Program } from './release.ts';
import { isAppAsleep } from './sleep-view.ts';

/** `2 of 3`, `finished`, `asleep`, `waking`, `stopping`, `stopped`, or the state of a one-off. */
export function readyText({ ready, wanted, once, instances, sleep, stopped }: ProcessView): string {
  if (once !== undefined) return `once, ${once}`;
  if (stopped) return instances.some(({ state }) => state !== 'lost') ? 'stopping' : 'stopped';
  if (sleep !== undefined && sleep.state !== 'awake') return sleep.state;
  const finished = instances.filter(({ state }) => state === 'finished').length;
  if (finished === 0) return `${ready} of ${wanted}`;
  return finished >= wanted ? 'finished' : `${ready} of ${wanted}, ${finished} finished`;
}

/** `4 of 4`, over all processes. Empty for an app without lasting processes. */
export function totalReadyText({ processes, stopped, standby }: AppView): string {
  if (standby?.role === 'standby') return 'standby';
  if (stopped) return 'stopped';
  if (isAppAsleep({ processes })) return 'asleep';
  const lasting = processes.filter(({ once }) => once === undefined);
  const total = (field: 'ready' | 'wanted'): number => lasting.reduce((sum, each) => sum + each[field], 0);
  return lasting.length === 0 ? '' : `${total('ready')} of ${total('wanted')}`;
}

/** Null while the router answers in place of the app. Those answers count as no errors, which would read as health. */
export function shownTraffic({ stopped, paused }: AppView, usage: UsageView | null | undefined): UsageView | null {
  return stopped || paused ? null : (usage ?? null);
}

/** The usage of the process with the most requests. */
export function busiestOf(usage: UsageView | null | undefined): ProcessUsage | undefined {
  const rate = ({ requestsPerSecond }: ProcessUsage): number => requestsPerSecond.at(-1) ?? -1;
  return Object.values(usage?.processes ?? {}).sort((a, b) => rate(b) - rate(a))[0];
}

/** In bytes. Null: it has no limit. */
export function memoryLimitOf({
  memory,
  memoryLimit = memory,
}: Pick<Program, 'memory' | 'memoryLimit'>): number | null {
  return memoryLimit === 'none' ? null : memoryLimit;
}

/** What an instance reserves. `memory` is already formatted. */
export function reservationText(memory: string, cpu: number): string {
  return cpu > 0 ? `${memory}, ${cpu} cores` : memory;
}

export function reasonsText(byHost: Readonly<Record<string, string>>): string {
  return Object.entries(byHost)
    .map(([host, reason]) => `${host}: ${reason}`)
    .join('; ');
}

/** A standby has the serving release, but does not serve it. */
export function releaseStateText(
  { state, distrusted }: Pick<ReleaseView, 'state' | 'distrusted'>,
  standby: AppView['standby'],
): string {
  return distrusted ? 'distrusted' : state === 'serving' && standby?.role === 'standby' ? 'standby' : state;
}

/** Follows the commit of a release whose files differ from it. */
export const uncommittedText = 'with uncommitted changes';

/** The lowest number of instances that `scale` can leave. */
export function countAfter({ wanted, scaled, scaling }: ProcessView, count: number | 'auto'): number {
  if (count !== 'auto') return count;
  return scaled === null ? wanted : (scaling?.max ?? scaled.manifest ?? 1);
}

/** What a restart of the whole app leaves out. */
export function keptDatabaseLines({ name: app, processes }: Pick<AppView, 'name' | 'processes'>): readonly string[] {
  return processes.flatMap(({ name, isDatabase }) =>
    isDatabase ? `The database ${name} keeps running. To restart it:  stellwerk restart ${app}/${name}` : [],
  );
}
