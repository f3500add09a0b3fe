import type { ClusterEvent } from '../../../agent/events/api.ts';
import { roughDuration } from '../../../base/durations.ts';
import { timeText } from '../../../base/time-text.ts';
import { aligned } from '../../../terminal/table.ts';

/** One line for each event, and one for each of its changes. */
export function eventLines(events: readonly ClusterEvent[]): readonly string[] {
  const rows = events.flatMap((event) => {
    const { at, kind, app, host, by, text, changes = [], count = 1, lastAt = at, since } = event;
    const details = [
      ...(count > 1 ? [`${count} times until ${timeText(lastAt).slice(-8)}`] : []),
      ...(since === undefined ? [] : [`after ${roughDuration(at - since)}`]),
      ...(by === null ? [] : [`by ${by}`]),
    ];
    const sentence = (details.length > 0 ? text.replace(/\.$/, '') : text).replaceAll('\n', ' ');
    return [
      [timeText(at), app ?? host ?? '', kind, [sentence, ...details].join(', ')],
      ...changes.map((change) => ['', '', '', `  ${change}`]),
    ];
  });
  return aligned(rows);
}
