import { removedRestrictions } from '../../model/restrictions.ts';
import type { Candidate } from '../candidate.ts';
import { replacedIn } from '../candidate.ts';
import { storedRelease } from '../session.ts';
import { type Findings, findings } from './finding.ts';

/** An outdated checkout removes a key without anybody having written that. */
export async function liftedRestrictions({ session, view, old, release }: Candidate): Promise<Findings> {
  if (release.routes.length === 0) return [];
  const coming = replacedIn(view).filter(({ number }) => number !== view?.release);
  const replaced = [
    old ?? [],
    ...(await Promise.all(coming.map(({ number }) => storedRelease(session, number)))),
  ].flat();
  const keys = [...new Set(replaced.flatMap((each) => removedRestrictions(each, release)))];
  const text = `${session.app} has ${keys.join(' and ')}, and this release does not. It admits visitors who are kept out now.`;
  return findings('doubt', 'restriction-removed', keys.length > 0 ? text : null, {
    question: 'Remove the restriction?',
  });
}
