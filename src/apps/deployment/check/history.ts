// Keeps a checkout from replacing a release that it does not follow.

import { counted } from '../../../base/quantities.ts';
import type { HistoryClaim, ReleaseView } from '../../model/api.ts';
import { stageOf } from '../../model/stages.ts';
import { distanceTo, firstCommits } from '../../project/git.ts';
import type { Candidate } from '../candidate.ts';
import { servingIn } from '../candidate.ts';
import type { Findings } from './finding.ts';
import { findings } from './finding.ts';

export function historyClaim(folder: string, allowsUnrelated: boolean | undefined): HistoryClaim {
  const history = firstCommits(folder)?.join(' ');
  return { ...(history && { history }), ...(allowsUnrelated && { unrelated: true }) };
}

export function undoneCommits({ session, view, build, wishes = {}, plan }: Candidate): Findings {
  // The scheduler refuses an unrelated history, which `git pull` does not mend.
  if (!build || plan?.refusal) return [];
  return findings('doubt', 'commits-undone', historyDoubts(session.app, build.project.folder, wishes, servingIn(view)));
}

/** A stage often changes between branches, and a shallow clone lacks most commits that it follows. */
function historyDoubts(
  app: string,
  folder: string,
  { history, unrelated }: HistoryClaim,
  serving: ReleaseView | undefined,
): readonly string[] {
  if (!serving?.commit || unrelated || stageOf(app) !== null) return [];
  const distance = distanceTo(folder, serving.commit);
  const release = `r${serving.number} by ${serving.by} (${serving.commit.slice(0, 7)})`;
  if (distance === null)
    return history === undefined
      ? []
      : [`This checkout lacks the commit of ${release}, so the deployment may undo its changes. Run git pull first.`];
  // The limit of a shallow clone can hide that HEAD follows the commit, but not that it precedes it.
  const isBehind = distance.behind > 0 && (history !== undefined || distance.ahead === 0);
  return isBehind
    ? [`This checkout lacks ${counted(distance.behind, 'commit')} of ${release}, which the deployment undoes.`]
    : [];
}
