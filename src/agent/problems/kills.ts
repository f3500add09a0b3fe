import { describeKill } from '../../apps/model/kill-text.ts';
import { groupBy } from '../../base/group-by.ts';
import type { Kill } from '../../lithos/tree/status.ts';
import { declared } from './kinds/all.ts';
import type { Finding } from './model/problem.ts';

/** Processes whose instances were killed because they did not end in time, one finding for each. Oldest kill first. */
export function killFindings(kills: readonly Kill[]): readonly Finding[] {
  const described = kills.map((kill) => ({ ...kill, ...describeKill(kill) }));
  return [...groupBy(described, ({ subject }) => subject).values()].flatMap((all) =>
    all.slice(-1).map(
      ({ name, sandbox, subject, text, atMs }): Finding => ({
        ...declared('instance-killed', { sandbox }),
        subject,
        message: all.length === 1 ? text : `${text} (${all.length} instances)`,
        sandbox,
        instance: name,
        sinceMs: atMs,
      }),
    ),
  );
}
