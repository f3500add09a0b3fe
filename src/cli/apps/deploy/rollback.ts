// `stellwerk rollback`, with or without the data.

import { appView } from '../../../apps/deployment/cluster/requests.ts';
import { volumesOn } from '../../../apps/deployment/cluster/volumes.ts';
import { rollBack, rollBackWithData } from '../../../apps/deployment/rollback.ts';
import { readableRelease, storedRelease } from '../../../apps/deployment/session.ts';
import type { RollbackPoint, VolumesView } from '../../../apps/storage/model/view.ts';
import { withKeptDatabases } from '../../../features/databases/own-release.ts';
import type { RemoteOptions } from '../../remote/options.ts';
import type { Session } from '../../remote/session.ts';
import { undoCommand } from '../volume/restore.ts';
import { terminalReport } from './terminal-report.ts';

export interface RollbackOptions extends RemoteOptions {
  readonly yes: boolean;
  readonly withData: boolean;
  readonly withSecrets: boolean;
}

function rollbackPointFor({ landmarks }: VolumesView, app: string, to: number | undefined): RollbackPoint {
  const found = landmarks.find(({ release, isDefault }) => (to === undefined ? isDefault : release === to));
  if (found !== undefined) return found;
  const others = landmarks.map(({ release }) => `r${release}`).join(', ');
  throw new Error(
    `no snapshots were taken when ${to === undefined ? 'the previous release' : `r${to}`} was replaced` +
      `${others && `; there are some for ${others}`}. Roll back without --with-data, and see: stellwerk volumes list ${app}`,
  );
}

export async function runRollback(
  session: Session,
  app: string,
  to: number | undefined,
  options: RollbackOptions,
): Promise<number> {
  const report = terminalReport(options.json);
  const ofApp = { app, cluster: session.cluster, report, options: { ...options, wait: true } };
  if (!options.withData) return rollBack(ofApp, to, options.withSecrets);
  const before = await volumesOn(session.cluster, app);
  const rollbackPoint = rollbackPointFor(before, app, to);
  const view = await appView(session.cluster, app, '');
  const [later, earlier] = await Promise.all([
    readableRelease(ofApp, view),
    storedRelease(ofApp, rollbackPoint.release).catch(() => null),
  ]);
  const code = await rollBackWithData(ofApp, rollbackPoint, options.withSecrets);
  const undo = await undoCommand(session, before, app, rollbackPoint.volumes);
  const afterwards =
    later && earlier && withKeptDatabases(earlier, later, () => true)
      ? [
          `That data may need its database image and limit, so then run:  stellwerk deploy ${app} --release r${view?.release}`,
        ]
      : [];
  if (undo !== null) report.print({ kind: 'undo', app, undo }, [`To get the later data back:  ${undo}`, ...afterwards]);
  return code;
}
