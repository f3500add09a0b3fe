import { UsageError } from '../../client/exits.ts';
import { appIn, composeCandidate, sitesIn } from '../project/candidates.ts';
import type { DeployRequest } from '../project/deploy-request.ts';
import { inStage } from '../project/stages/names.ts';
import { buildDraft } from './build/draft.ts';
import { type DeployInCluster, orInCluster } from './build/in-cluster.ts';
import type { Checked } from './candidate.ts';
import { checkIntent, checkRelease } from './check/check.ts';
import { keptPlanOf } from './cluster/kept-release.ts';
import { deliver } from './deliver.ts';
import { openProject } from './read/open-project.ts';
import type { Connections, Workspace } from './session.ts';
import { readableRelease, storedRelease } from './session.ts';
import { deployToSites } from './sites/sites.ts';

/**
 * Reads, builds and checks the release for each site, and then sends and starts it. Returns the exit code. Without
 * `inCluster`, only this computer builds.
 */
export async function deploy(
  connections: Connections,
  { app, stage, source }: DeployRequest,
  inCluster?: DeployInCluster,
): Promise<number> {
  if (source.kind === 'kept') return deliver(await checkKept(connections, app, stage, source.release));
  return orInCluster(connections, app, source, inCluster, async (buildHere) => {
    if (stage !== null) {
      const opened = await (await import('./stage.ts')).openStagedProject(connections, app, source.selection, stage);
      await buildHere(opened);
      await checkIntent('project', opened.session);
      return deliver(await checkRelease(await buildDraft(opened, app, source)));
    }
    const read = await composeCandidate(connections.folder, source.selection);
    return deployToSites(connections, sitesIn(connections.folder, read), async (connect, earlier) => {
      const opened = await openProject({ ...connections, connect }, app, source.selection, { read });
      await buildHere(opened);
      await checkIntent('project', opened.session, app === undefined || earlier ? undefined : opened.project);
      return checkRelease(await buildDraft(opened, app, source, earlier?.build));
    });
  });
}

async function checkKept(
  { folder, connect }: Workspace,
  named: string | undefined,
  stage: string | null,
  kept: number,
): Promise<Checked> {
  const app = named ?? (await appIn(folder))?.name;
  if (app === undefined) throw new UsageError('name the app, or run this command in its project folder');
  const session = await connect(stage === null ? app : inStage(app, stage));
  const intent = await checkIntent('kept', session);
  const [keptPlan, old] = await Promise.all([
    keptPlanOf(session.cluster, session.app, { action: 'deploy', to: kept }),
    readableRelease(session, intent.view),
  ]);
  const release = keptPlan?.release ?? (await storedRelease(session, kept));
  const { by } = intent.view?.releases.find(({ number }) => number === kept) ?? release;
  return checkRelease({
    ...intent,
    kept,
    release,
    old,
    keptPlan,
    origin: keptPlan?.changes.length ? `${release.note}, made by ${by}` : `made by ${by}`,
  });
}
