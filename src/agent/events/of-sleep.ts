// Instances that fall asleep and wake. Their own host records this, so it also works without a leader.
import { appOfSandbox, parseInstance } from '../../apps/model/names.ts';
import { formatDuration } from '../../base/durations.ts';
import { type WakeCause, wakingTimeText } from '../../lithos/sleep/api.ts';
import type { ContainerStatus } from '../../lithos/tree/status.ts';
import { dayOf, type EventRecord, type Latest, recordOf } from './record.ts';

/** Repetitions within this time become one event with a count, so that they do not displace other events. */
const quietMs = 3_600_000;

const causes: Readonly<Record<WakeCause, string>> = {
  connection: 'for a request',
  command: 'for a command',
  config: 'because it may no longer sleep',
};

export function sleepEvents(
  host: string,
  containers: readonly Pick<ContainerStatus, 'name' | 'sandbox' | 'process' | 'network'>[],
  latest: Latest,
): readonly EventRecord[] {
  return containers.flatMap(({ name, sandbox, process, network }) => {
    const { sleep, woke } = network ?? {};
    if (sleep === undefined && woke === undefined) return [];
    const [app, instance] = [appOfSandbox(sandbox), parseInstance(process)];
    if (app === null || instance === null) return [];
    const { process: who, release } = instance;

    function event(kind: 'sleep' | 'wake', at: number, text: string): readonly EventRecord[] {
      const subject = `${kind} ${host} ${name}`;
      const last = latest(subject);
      const lastAt = last?.lastAt ?? last?.at ?? 0;
      if (at <= lastAt) return [];
      // Queries by time look only at the days of their period.
      const earlier = last !== undefined && at - lastAt < quietMs && dayOf(at) === dayOf(last.at) ? last : null;
      const [first, count] = earlier === null ? [at, 1] : [earlier.at, (earlier.count ?? 1) + 1];
      const fields = { at: first, kind, level: 'info', app, host, subject, release, text, version: count } as const;
      return [recordOf([subject, first], { ...fields, ...(count > 1 && { count, lastAt: at }) })];
    }

    const idle = sleep?.idleMs;
    const took = woke && wakingTimeText(woke);
    return [
      ...(woke ? event('wake', woke.atMs, `${who} has woken on ${host} in ${took}, ${causes[woke.cause]}`) : []),
      ...(sleep && idle
        ? event('sleep', sleep.sinceMs, `${who} falls asleep on ${host} after ${formatDuration(idle)} without requests`)
        : []),
    ];
  });
}
