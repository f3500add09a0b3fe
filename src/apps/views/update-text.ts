// The words for an update, in the timeline and in notifications. Both must agree on what it was and who did it.

import { formatDuration } from '../../base/durations.ts';
import { uncommittedText } from '../model/process-text.ts';
import { failedVerdict } from '../model/progress.ts';
import type { AppState, UpdateState } from '../model/state.ts';
import { isFinal, rollsBack } from './view.ts';

export interface UpdateWords {
  readonly isRollback: boolean;
  /** Null: unknown. */
  readonly by: string | null;
  /** For the timeline, which shows the app and the person beside the text. */
  readonly begin: string;
  /** Likewise. Null: it runs and has not failed. */
  readonly end: string | null;
  /** The end as a notification, which has no context. It applies to the outcomes `done` and `failed`. */
  readonly announcement: string;
}

export function updateWords(app: AppState, update: UpdateState): UpdateWords {
  const { id, release, from, since, outcome, failure } = update;
  const action = app.actions?.find(({ revision }) => revision === id);
  const kept = app.releases.find(({ number }) => number === release);
  const isRollback = rollsBack(app, update);
  const added = kept?.at === since ? kept : undefined;
  const by = action?.by ?? added?.by ?? null;
  const way = `${from === undefined || from === release ? '' : `from r${from} `}to r${release}${update.with_data && !update.switched ? ' with its data' : ''}`;
  const what = [kept?.commit?.slice(0, 7), kept?.uncommitted && `(${uncommittedText})`, kept?.note]
    .filter(Boolean)
    .join(' ');
  const success = isRollback
    ? `was rolled back ${way}${by ? `, by ${by}` : ''}`
    : `r${release} was deployed${by ? ` by ${by}` : ''}${what && `: ${what}`}`;
  const verdict = failedVerdict({ ...update, isFinal: isFinal(app, update) });
  return {
    isRollback,
    by,
    begin: isRollback ? `Rollback ${way}` : `Deployment of r${release}${added?.note ? ` (${added.note})` : ''}`,
    end: endText(update, verdict),
    announcement: `${app.name} ${outcome === 'failed' ? `${verdict}: ${failure?.text ?? 'unknown reason'}` : success}`,
  };
}

function endText(
  { release, since, entered, outcome, failure, successor }: UpdateState,
  verdict: string,
): string | null {
  if (failure !== undefined) return `${verdict}: ${failure.text}`;
  if (outcome === 'running') return null;
  if (outcome === 'done') return `r${release} serves after ${formatDuration(entered - since)}`;
  return `${verdict}: r${successor?.release} has replaced it`;
}
