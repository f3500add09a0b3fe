// What a drain says before it begins, and at its end.

import { countOf, labelOf, processesOf, type Work, workLine } from '../../../src/agent/drain/model/work.ts';
import type { AppView } from '../../../src/apps/model/api.ts';
import { namesText } from '../cluster/problem-lines.ts';

/** Null as `work`, here and below: the host does not report its containers. */
export function drainEffects(
  host: string,
  work: readonly Work[] | null,
  apps: readonly AppView[],
  hasOtherHost: boolean,
): Readonly<Record<'effects' | 'warnings', readonly string[]>> {
  const withData = [...processesOf(apps)].flatMap(([name, { volumes }]) =>
    volumes.some((each) => each.host === host) ? name : [],
  );
  const stateless = work?.filter(({ name, app, isRun }) => app !== null && !isRun && !withData.includes(name)) ?? [];
  const runs = work?.filter(({ isRun }) => isRun) ?? [];
  const own = work?.filter(({ app }) => app === null) ?? [];
  const about = (names: readonly string[], text: string) =>
    names.length === 0 ? [] : [`${namesText(names)}: ${text}`];
  const opening = `${host} gets no more work until you undrain it. Its router keeps forwarding requests.`;
  if (work === null)
    return { effects: [opening], warnings: [`${host} does not report its containers, so the drain moves no volume.`] };
  if (!hasOtherHost)
    return {
      effects: [opening],
      warnings: ['No other host can take its work. New releases cannot start while it is drained.'],
    };
  return {
    effects: [
      opening,
      ...about(
        stateless.map(labelOf),
        'each instance stops when its successor is ready. Files outside of volumes do not move.',
      ),
      ...about(own.map(labelOf), 'your own scheduler must move this work.'),
    ],
    warnings: [
      ...about(
        withData,
        'the volumes move too, unless you keep them here. Each process is down while its last changes are sent, or for the whole transfer without a pool.',
      ),
      ...about(runs.map(labelOf), 'a move waits up to 5 minutes for runs that use its volume, and then stops them.'),
    ],
  };
}

/** `pending` has a sentence for everything else that still depends on the host. */
export function drainResult(
  host: string,
  left: readonly Work[] | null,
  pending: readonly string[],
  notes: readonly string[],
): { readonly outcome: 'done' | 'open'; readonly text: string; readonly notes: readonly string[] } {
  if (left === null)
    return {
      outcome: 'open',
      text: `${host} is drained, but its containers are unknown.`,
      notes: [...pending, ...notes, 'Drain it again when it answers.'],
    };
  if (left.length + pending.length === 0)
    return { outcome: 'done', text: `${host} is empty. You can patch or restart it.`, notes };
  const count = countOf(left);
  const rest =
    count === 0 ? 'it is still needed' : `${count === 1 ? '1 instance is' : `${count} instances are`} still there`;
  return {
    outcome: 'open',
    text: `${host} is drained, but ${rest}.`,
    notes: [...left.map(workLine), ...pending, ...notes],
  };
}
