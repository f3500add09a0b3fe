import { stageOf } from '../../model/stages.ts';
import { variantFor } from '../../project/stages/variants.ts';
import type { Candidate } from '../candidate.ts';
import { type Findings, findings } from './finding.ts';

/** The build has judged each entry of `stages`, so this also holds for a promotion and a kept release. */
export function inheritedFromProduction({ session: { app }, release: { promotion } }: Candidate): Findings {
  const stage = stageOf(app)?.stage;
  const lines = stage === undefined || promotion === undefined ? [] : (variantFor(promotion, stage).inherited ?? []);
  const text = [`${app} would act on production.`, ...lines].join('\n');
  return findings('refusal', 'stage-inherits', lines.length > 0 ? text : null);
}
