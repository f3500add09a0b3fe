import type { AppView, PlanAnswer, ReleaseView, RollbackRelease, SecretsView } from '../../../../src/apps/model/api.ts';
import { filledVolumes } from '../../../../src/apps/model/filled-volumes.ts';
import type { Release } from '../../../../src/apps/model/release.ts';
import { formerSecrets } from '../../../../src/apps/model/secret-release.ts';
import { endedRunsLines } from '../../../../src/apps/storage/model/restore-effects.ts';
import type { Landmark } from '../../../../src/apps/storage/model/view.ts';
import { type Action, commandLine } from '../../actions/action.ts';
import { get, post, randomToken } from '../../actions/requests.ts';
import { LeavesVolumes } from '../../actions/scheduler.ts';
import { keptText, lossText } from '../data/restore-text.ts';
import { rollOut } from './follow.ts';
import { releaseLosses } from './losses.ts';
import { formerPoint, restore, volumesOf } from './restore.ts';
import { siteWarnings } from './results.ts';

/** With a `landmark`, the volumes return too. */
export function rollBack(app: AppView, release: ReleaseView, landmark?: Landmark): Action {
  const [{ name }, { number }] = [app, release];
  return {
    title: `Roll ${name} back to r${number}${landmark ? ' with its data' : ''}`,
    command: commandLine('rollback', name, `r${number}`, landmark !== undefined && '--with-data'),
    async question() {
      const [losses, warnings] = await Promise.all([releaseLosses(name), warningsOf(app, release)]);
      const effect = `r${number} replaces the present release at once.`;
      if (landmark === undefined)
        return {
          verb: 'Roll back',
          losses,
          warnings,
          effects: [effect, 'Changes to data, such as migrations, are not undone.'],
        };
      return {
        verb: 'Roll back with data',
        losses: [lossText(landmark.volumes, landmark.atMs, Date.now()), ...losses],
        effects: [effect, 'The processes with these volumes stop for a moment.', keptText],
        warnings: [...endedRunsLines(app, landmark.volumes), ...warnings],
      };
    },
    async run(progress) {
      const before = landmark && (await volumesOf(name));
      if (before && !before.landmarks.some((each) => each.release === number && each.atMs === landmark.atMs))
        throw new Error(`Nothing was changed, because r${number} no longer has the snapshots that you have agreed to.`);
      const kept = landmark
        ? {}
        : await post<RollbackRelease>(`/v1/apps/${name}/rollback-release`, { to: number }).catch(({ message }: Error) =>
            progress
              .ask({ verb: 'Roll back anyway', effects: [], warnings: [`The databases cannot be kept: ${message}`] })
              .then(() => ({})),
          );
      const action = {
        action: 'rollback',
        to: number,
        ...kept,
        ...(landmark && { withData: true, token: randomToken() }),
      } as const;
      const result = await rollOut(progress, name, { ...action, careful: true }).catch(async (error: unknown) => {
        if (!(error instanceof LeavesVolumes)) throw error;
        await progress.ask({ verb: 'Roll back anyway', effects: [], warnings: error.message.split('\n') });
        return rollOut(progress, name, action);
      });
      const replaced = before?.volumes.filter((each) => landmark?.volumes.includes(each.name));
      const later = replaced && (await formerPoint(progress, name, replaced));
      if (!later) return result;
      return {
        ...result,
        undo: { ...restore(name, later), title: `Get the later data of ${name} back` },
        undoLabel: 'Get the later data back',
      };
    },
  };
}

export function deploy(app: AppView, release: ReleaseView): Action {
  const [{ name }, { number, state }] = [app, release];
  return {
    title: `Deploy r${number} of ${name}`,
    command: commandLine('deploy', name, '--release', `r${number}`),
    async question() {
      const [losses, warnings, unused] = await Promise.all([
        releaseLosses(name),
        warningsOf(app, release),
        check(app, number),
      ]);
      return {
        verb: 'Deploy',
        losses,
        effects: [`r${number} goes through all steps and checks of a deployment.`],
        warnings: [...(state === 'failed' ? [`r${number} has failed before.`] : []), ...unused, ...warnings],
      };
    },
    run: (progress) => rollOut(progress, name, { action: 'deploy', release: number }),
  };
}

/** Throws if a database forbids the release. Returns a sentence for each volume that it would leave unused. */
async function check(app: AppView, number: number): Promise<readonly string[]> {
  const path = `/v1/apps/${app.name}`;
  const release = await get<Release>(`${path}/releases/${number}`);
  if (app.release !== null) {
    const { databaseRefusal } = await import('./database-refusal.ts');
    const serving = await get<Release>(`${path}/releases/${app.release}`);
    const refusal = databaseRefusal(serving, release, filledVolumes(app), app.processes);
    if (refusal !== null) throw new Error(refusal);
  } else if (Object.values(release.processes).some(({ database }) => database !== undefined))
    throw new Error('No release serves, so this page cannot compare the versions of the databases. Use the command.');
  return (await post<PlanAnswer>(`${path}/plan`, { release, bytes: 0 })).unused ?? [];
}

async function warningsOf(app: AppView, kept: ReleaseView): Promise<readonly string[]> {
  const [path, [update]] = [`/v1/apps/${app.name}`, app.updates];
  const secrets = await Promise.all([
    get<Release>(`${path}/releases/${kept.number}`),
    get<SecretsView>(`${path}/secrets`),
    app.release === null ? null : get<Release>(`${path}/releases/${app.release}`),
  ]).then(
    ([release, known, serving]) => [
      ...formerSecrets(kept, release, known).map(
        ({ name, isRemoved }) =>
          `r${kept.number} brings back ${isRemoved ? 'the removed secret' : 'a former value of the secret'} ${name}. You can apply the change again in the settings.`,
      ),
      ...Object.keys(serving?.secrets ?? {})
        .filter((name) => !Object.hasOwn(release.secrets, name))
        .map((name) => `r${kept.number} runs without the secret ${name}, which r${app.release} has.`),
    ],
    () => [`r${kept.number} may have former values of secrets. The agent could not compare them.`],
  );
  const cancelled = update?.outcome === 'running' ? [`This cancels the update to r${update.release}.`] : [];
  return [...cancelled, ...secrets, ...siteWarnings(app)];
}
