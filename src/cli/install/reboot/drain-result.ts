// Reads the output of `stellwerk hosts drain --json`, and decides whether the host may go down.

import type { DrainLine } from '../../../agent/drain/model/api.ts';
import type { Work } from '../../../agent/drain/model/work.ts';
import { runsText } from '../../../apps/model/move-view.ts';
import { jsonIn } from '../status.ts';

const read = (line: string): DrainLine | null => jsonIn(line);

/** Null: the line is of no interest. */
export function drainProgress(line: string): string | null {
  const event = read(line);
  if (event === null) return line;
  if (event.ingress !== undefined) return event.text ?? null;
  const staying = event.visitors?.filter(({ stays }) => stays) ?? [];
  if (staying.length > 0) return staying.map(({ pending }) => pending).join('; ');
  const { app, process, name, to, failure, awaited, late } = event;
  if (process !== undefined && (awaited ?? late)) return `${app}/${process}: ${runsText(event)}`;
  if (failure !== undefined) return `${app}/${process}: ${failure}`;
  if (typeof to === 'string') return `${app}/${process} moves to ${to} with its data`;
  return to === undefined ? null : `${name} has left${to.length === 0 ? '' : ` for ${to.join(', ')}`}`;
}

export interface DrainResult {
  /** What is down during the reboot, because no other host can take it. */
  readonly staying: readonly Work[];
  /** Why the host must not go down. */
  readonly obstacles: readonly string[];
}

export function drainResult(output: string, force: boolean): DrainResult {
  const events = output.split('\n').flatMap((line) => read(line) ?? []);
  const end = events.findLast(({ empty }) => empty !== undefined);
  if (end === undefined) return { staying: [], obstacles: ['the drain has failed'] };
  const moving = events.flatMap(({ app, process, to }) => (typeof to === 'string' ? `${app}/${process}` : []));
  const obstacleOf = ({ name, app, stays, isRun }: Work): readonly string[] => {
    if (moving.includes(name)) return [`the data of ${name} has not moved. --keep-volumes leaves it on the host`];
    if (app === null)
      return force ? [] : [`${name} belongs to no app and has not left. --force stops it with the host`];
    // `prepare` belongs to an update, which `jobs` cannot cancel.
    if (isRun && name !== `${app}/prepare`)
      return [`${name} has not ended in time. To end it: stellwerk jobs cancel ${name}`];
    return stays === null ? [`${name} has not left in time. See: stellwerk status ${app}`] : [];
  };
  const left = end.left ?? [];
  const visitors = (force ? [] : (end.visitors ?? [])).filter(({ stays }) => !stays);
  const pending = visitors.map((each) => `${each.pending}. --force reboots the host nevertheless`);
  return { staying: left, obstacles: [...left.flatMap(obstacleOf), ...pending] };
}
