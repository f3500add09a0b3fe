// Deploys the changed databases of a release before its code.

import { exits } from '../../../client/exits.ts';
import { observerOf } from '../../../client/observer.ts';
import { databasesFirst } from '../../../features/databases/own-release.ts';
import type { AppView } from '../../model/api.ts';
import { keptImagesOf } from '../../model/contents.ts';
import { imagePath, missingImages } from '../../model/missing-images.ts';
import { derivedRelease } from '../../model/release.ts';
import { packRelease } from '../../project/image/pack-release.ts';
import type { Checked } from '../candidate.ts';
import { awaitApp } from '../cluster/await-app.ts';
import { placedImagesOf } from '../cluster/requests.ts';
import { send, signerOf } from '../send/send.ts';
import { start } from './start.ts';

/** A higher limit alone restarts nothing, so a server that has crashed returns with its next attempt. */
const returnMs = 120_000;

/** Returns the deployment as it is afterwards, or the exit code of a failure. */
export async function deployDatabases(checked: Checked): Promise<Checked | number> {
  const { session, old, release, plan, upload } = checked;
  const { app, cluster, report, options } = session;
  const first = old && plan.refusal === null && databasesFirst(old, release);
  if (!first) return checked;
  const names = first.names.join(' and ');
  const own = derivedRelease(first.release, cluster.user, `only ${names}`);
  const images = upload?.images.filter(({ id }) => keptImagesOf(own).includes(id)) ?? [];
  const stored = keptImagesOf(own).flatMap((id) => (images.some((each) => each.id === id) ? [] : imagePath(app, id)));
  // After a recovery, the cluster has lost the code that serves.
  if (missingImages(stored, await placedImagesOf(cluster)).length > 0) return checked;
  const packed = packRelease(own);
  report.note(`r${plan.release} changes only ${names}, and stays if the rest of the deployment fails.`);
  await send(session, upload?.sign ?? (await signerOf(session)), packed, images);
  const interrupted = `${names} may change, but the rest has not been sent. Repeat the command.`;
  return observerOf(cluster).inSteps(interrupted, async () => {
    const code = await start({ ...session, options: { ...options, wait: true } }, own, packed.id, {
      skipsTasks: true,
      ...checked.consent,
      over: checked.over,
    });
    if (code !== exits.fine) return code;
    const isReady = (view: AppView | null): boolean => {
      const late = view?.processes.find(({ name, ready, wanted }) => first.names.includes(name) && ready < wanted);
      if (late) report.progress('start', `waits until ${late.name} is ready again`);
      return late === undefined;
    };
    const view = await awaitApp(cluster, app, returnMs, isReady);
    return { ...checked, view, old: own, over: [packed.id], plan: { ...plan, release: plan.release + 1 } };
  });
}
