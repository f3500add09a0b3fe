// What `--plan` prints in place of a deployment.

import { exits } from '../../client/exits.ts';
import { compareReleases } from '../changes/compare.ts';
import { imagesOf } from '../model/contents.ts';
import type { Checked } from './candidate.ts';
import { knownNumber } from './candidate.ts';
import { requireConsent } from './check/decide.ts';
import { imageReader } from './cluster/image-reader.ts';
import { keptComparison } from './cluster/kept-release.ts';
import { decisionLines, settingsLines } from './plan-text.ts';
import { standbyChanges } from './standby.ts';
/** Returns the exit code. */
export async function showPlan(checked: Checked): Promise<number> {
  const { session, view, upload, build, refusal, isUnchanged: unchanged, seeds = [] } = checked;
  const { app, report } = session;
  for (const { app: source, name } of seeds)
    report.note(`The volume "${name}" would start with the data of ${source}.`);
  const settings = build?.compose?.planned(build.settings.all) ?? build?.settings.all ?? [];
  const release = knownNumber(checked) ?? checked.plan.release;
  const plan = { ...checked.plan, release, refusal, ...(upload && { unchanged }) };
  const from = view?.release;
  const changes = from ? await changesSince(from, checked) : undefined;
  report.print({ kind: 'plan', app, settings, ...plan, ...(changes && { from, changes }) }, [
    ...(settings.length > 0 ? [...settingsLines(settings), ''] : []),
    ...decisionLines(app, plan),
    ...(from && changes ? plannedLines(from, changes) : []),
    'Nothing was sent.',
  ]);
  await requireConsent(session, checked.question);
  return refusal === null ? exits.fine : exits.notFine;
}

async function changesSince(number: number, checked: Checked): Promise<readonly string[] | undefined> {
  const { session, view, kept, old, release, build, wishes = {} } = checked;
  if (kept !== undefined) return (await keptComparison(session.cluster, session.app, number, kept))?.changes;
  if (!old || !build) return undefined;
  const images = await imageReader(session.cluster, { number, release: old }, build.built.images, imagesOf(old));
  return [...(await compareReleases(old, release, images)).changes, ...standbyChanges(wishes, view)];
}

function plannedLines(from: number, changes: readonly string[]): readonly string[] {
  if (changes.length === 0) return [`No difference from r${from}, which serves.`];
  return [`Differences from r${from}, which serves:`, ...changes.map((change) => `  ${change}`)];
}
