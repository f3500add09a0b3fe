// Collects the facts for the checks, and acts on their findings.

import { keptImagesOf } from '../../model/contents.ts';
import type { Project } from '../../project/locate.ts';
import type { ChangeKind, Checked, Intent, ReleaseDraft } from '../candidate.ts';
import { knownNumber, replacedIds } from '../candidate.ts';
import { appView } from '../cluster/requests.ts';
import type { Session } from '../session.ts';
import { candidateFindings, intentFindings } from './checks.ts';
import { decide, requireConsent } from './decide.ts';
import { planOf } from './scheduler.ts';
export async function checkIntent(kind: ChangeKind, session: Session, named?: Project): Promise<Intent> {
  const intent = { kind, session, named, view: await appView(session.cluster, session.app, '') };
  await requireConsent(session, decide(session, await intentFindings(intent)).question);
  return intent;
}

export async function checkRelease(draft: ReleaseDraft): Promise<Checked> {
  const { session, view, release, old, upload, wishes, seeds = [] } = draft;
  const present = old === null ? [] : keptImagesOf(old);
  const bytes = (upload?.images ?? []).reduce((sum, { id, scan }) => sum + (present.includes(id) ? 0 : scan.bytes), 0);
  const plan = await planOf(session, { release, bytes, ...wishes });
  const isServing = upload !== undefined && knownNumber(draft) !== undefined && view?.updates[0]?.outcome !== 'running';
  const isUnchanged = isServing && !plan.takes && seeds.length === 0;
  const candidate = { ...draft, plan, isUnchanged };
  const verdict = decide(session, await candidateFindings(candidate), { isUnchanged });
  // A strict plan is shown before it fails.
  if (!session.options.plan) await requireConsent(session, verdict.question);
  return { ...candidate, ...verdict, over: replacedIds(view) };
}
