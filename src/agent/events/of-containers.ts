// Crashes and kills. Repeated ones become one event with a count, so that a crash loop does not flood the timeline.
import { describeKill } from '../../apps/model/kill-text.ts';
import { appOfSandbox, parseInstance } from '../../apps/model/names.ts';
import { appContainerOf, programIn } from '../../apps/model/programs.ts';
import type { AppsState } from '../../apps/model/state.ts';
import { formatBytes } from '../../base/quantities.ts';
import type { ContainerEnd, ContainerStatus, Kill } from '../../lithos/tree/status.ts';
import { awaitsKeeper } from '../../lithos/tree/status.ts';
import { dayOf, type EventRecord, type Latest, recordOf } from './record.ts';

export type Container = Pick<
  ContainerStatus,
  'name' | 'sandbox' | 'process' | 'phase' | 'lastEnd' | 'failing' | 'oomKills'
>;

export interface HostContainers {
  readonly host: string;
  readonly containers: readonly Container[];
  readonly kills: readonly Kill[];
  /** By name: the containers at the previous call. */
  readonly before: ReadonlyMap<string, Container>;
  readonly apps: AppsState | null;
  readonly nowMs: number;
}

interface Incident extends Pick<Container, 'name' | 'sandbox' | 'process'> {
  readonly kind: 'out-of-memory' | 'crash' | 'kill';
  readonly at: number;
  readonly count: number;
  readonly text: string;
  /** Before the agent was restarted, it may have recorded the same incident with another time. */
  readonly toleranceMs?: number;
}

/** An incident after a longer pause is a new event. */
const quietMs = 15 * 60_000;

export function containerEvents(facts: HostContainers, latest: Latest): readonly EventRecord[] {
  const { host, containers, kills } = facts;
  const incidents: Incident[] = [
    ...containers.flatMap((container) => incidentsOf(container, facts)),
    ...kills.map(
      (kill): Incident => ({ ...kill, kind: 'kill', at: kill.atMs, count: 1, text: describeKill(kill).text }),
    ),
  ];
  const records = new Map<string, EventRecord>();
  const newest = new Map<string, EventRecord>();
  for (const incident of incidents.sort((a, b) => a.at - b.at)) {
    const { kind, at, name, sandbox, process, text, toleranceMs = 0 } = incident;
    const app = appOfSandbox(sandbox);
    const instance = app === null ? null : parseInstance(process);
    const subject = [kind, host, sandbox, instance?.process ?? process, instance?.release].join(' ');
    const known = latest(subject);
    if (known !== undefined && at <= (known.lastAt ?? known.at) + toleranceMs) continue;
    const last = newest.get(subject) ?? known;
    // Queries by time look only at the days of their period.
    const goesOn = last !== undefined && at - (last.lastAt ?? last.at) < quietMs && dayOf(at) === dayOf(last.at);
    const first = goesOn ? last.at : at;
    const count = incident.count + (goesOn ? (last.count ?? 1) : 0);
    const record = recordOf([subject, first], {
      ...{ at: first, kind, level: kind === 'kill' ? 'warning' : 'error', app, host, subject, log: name },
      text: `${text} on ${host}`,
      ...(instance && { release: instance.release }),
      ...(count > 1 && { count, lastAt: at }),
      version: count,
    });
    records.set(record.id, record);
    newest.set(subject, record);
  }
  return [...records.values()];
}

function incidentsOf(container: Container, { before, apps, nowMs }: HostContainers): readonly Incident[] {
  const { name, sandbox, process, phase, lastEnd: end, failing, oomKills } = container;
  const seen = before.get(name);
  const isNewEnd = end !== null && end.atMs !== seen?.lastEnd?.atMs;
  const isNewKill = seen !== undefined && oomKills > 0 && oomKills !== seen.oomKills;
  if (!isNewEnd && !isNewKill) return [];
  const instance = appOfSandbox(sandbox) === null ? null : parseInstance(process);
  // Its user sees how `stellwerk run` ends.
  if (instance?.process === 'run') return [];
  const who = instance === null ? name : `${instance.process} of r${instance.release}`;
  const place = { name, sandbox, process };
  const outOfMemory = {
    ...place,
    kind: 'out-of-memory',
    text: `${who} ran out of memory${limitText(container, apps)}`,
  } as const;
  const found: Incident[] = isNewKill ? [{ ...outOfMemory, at: nowMs, count: 1 }] : [];
  if (!isNewEnd) return found;
  const count = Math.max(1, failing && seen?.failing ? failing.ends - seen.failing.ends : 1);
  if (end.oomKilled) {
    // The kill of a process may be reported before the end of its container.
    const isCounted = (seen?.oomKills ?? 0) > 0;
    return isCounted ? found : [...found, { ...outOfMemory, at: end.atMs, count, toleranceMs: seen ? 0 : 2_000 }];
  }
  // The history of the job has the result and the reason.
  if (apps?.apps[appOfSandbox(sandbox) ?? '']?.instances[process]?.shut_down) return found;
  // Only the tree knows whether it has asked for the end.
  const isCrash = phase === 'ended' ? end.exitCode !== 0 : failing != null && !awaitsKeeper(end);
  return isCrash ? [...found, { ...place, kind: 'crash', at: end.atMs, count, text: `${who} ${endText(end)}` }] : found;
}

function limitText({ sandbox, process }: Container, apps: AppsState | null): string {
  const found = appContainerOf(apps, sandbox, process);
  const program = found && programIn(found.release, found.name);
  const limit = program?.memoryLimit ?? program?.memory;
  return typeof limit === 'number' ? ` (limit: ${formatBytes(limit)})` : '';
}

function endText({ failure, signal, exitCode }: ContainerEnd): string {
  if (failure?.code === 'interrupted') return 'was interrupted before its result was recorded';
  if (failure !== null) return `could not start (${failure.message.slice(0, 300)})`;
  if (signal !== null) return `was ended by signal ${signal}`;
  return exitCode === null ? 'was killed' : `exited with code ${exitCode}`;
}
