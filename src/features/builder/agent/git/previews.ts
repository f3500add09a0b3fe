// Reads and changes the shared record of an app's previews.

import type { Json } from '../../../../base/json.ts';
import { isStillPreview, type Preview } from '../../git/branches.ts';
import { previewRecords } from '../../records.ts';
import type { GitPorts } from './ports.ts';

/** By the name of the stage's app. */
export type Previews = Readonly<Record<string, Preview>>;

function previewsIn(value: Json): Previews {
  const entries = Object.entries(previewRecords.read(value) ?? {});
  return Object.fromEntries(entries.flatMap(([stage, preview]) => (preview === null ? [] : [[stage, preview]])));
}

export function previewsOf({ records }: GitPorts, app: string): Previews {
  return previewsIn(records.get(previewRecords.key(app)));
}

export function storePreview({ records }: GitPorts, app: string, stage: string, preview: Preview): Promise<void> {
  return records.advance(previewRecords.key(app), (value) => ({ ...previewsIn(value), [stage]: preview }));
}

/** For the leader, whose schedule is never behind the record. */
export async function forgetEndedPreviews({ records, state }: GitPorts): Promise<void> {
  const withoutEnded = (value: Json): Json | undefined => {
    const [apps, all] = [state()?.apps, Object.entries(previewsIn(value))];
    const left = all.filter(([stage, preview]) => apps === undefined || isStillPreview(apps[stage], preview));
    if (left.length === all.length) return undefined;
    return left.length === 0 ? null : Object.fromEntries(left);
  };
  for (const [app, value] of records.all(previewRecords.kind))
    if (withoutEnded(value) !== undefined) await records.advance(previewRecords.key(app), withoutEnded);
}
