// `stellwerk rollback`, with or without the data.

import { randomUUID } from 'node:crypto';
import { warnOfFormerSecrets } from '../../../apps/deployment/check/former-secrets.ts';
import { republishedText } from '../../../apps/deployment/check/republished.ts';
import { appView } from '../../../apps/deployment/cluster/requests.ts';
import { volumesOn } from '../../../apps/deployment/cluster/volumes.ts';
import { possibleLosses } from '../../../apps/deployment/cluster/written.ts';
import { requireSoundImages } from '../../../apps/deployment/send/stored-images.ts';
import { rollOut } from '../../../apps/deployment/start/follow.ts';
import { hintAtData } from '../../../apps/deployment/start/start.ts';
import { endedRunsLines } from '../../../apps/storage/model/restore-effects.ts';
import type { Landmark, VolumesView } from '../../../apps/storage/model/view.ts';
import { timeText } from '../../../base/time-text.ts';
import { exits } from '../../../client/exits.ts';
import { canAsk, confirm } from '../../../terminal/ask.ts';
import type { RemoteOptions } from '../../remote/options.ts';
import type { Session } from '../../remote/session.ts';
import { terminalReport } from '../deploy/terminal-report.ts';
import { undoCommand } from './restore.ts';
import { agoText } from './time.ts';

export interface RollbackOptions extends RemoteOptions {
  readonly yes: boolean;
  readonly withData: boolean;
}

function landmarkFor({ landmarks }: VolumesView, app: string, to: number | undefined): Landmark {
  const found = landmarks.find(({ release, isDefault }) => (to === undefined ? isDefault : release === to));
  if (found !== undefined) return found;
  const others = landmarks.map(({ release }) => `r${release}`).join(', ');
  throw new Error(
    `no snapshots were taken when ${to === undefined ? 'the previous release' : `r${to}`} was replaced` +
      `${others && `; there are some for ${others}`}. Roll back without --with-data, and see: stellwerk volumes list ${app}`,
  );
}

export async function rollBack(
  session: Session,
  app: string,
  to: number | undefined,
  { yes, withData, json }: RollbackOptions,
): Promise<number> {
  const [report, careful] = [terminalReport(json), !yes && canAsk()];
  const wish = { client: session.cluster, app, report, wait: true };
  // Afterwards, because the scheduler chooses the release.
  const warnOfSecrets = async (code: number): Promise<void> => {
    if (code !== exits.notFine) await warnOfFormerSecrets({ app, cluster: session.cluster, report });
  };
  // A rollback is urgent, so a failure of this search does not stop it.
  const republished = await republishedText(session.cluster, app, to).catch(() => null);
  const doubts = [
    ...(await possibleLosses(session.cluster, app, 'the rollback')),
    ...(republished === null ? [] : [republished]),
  ];
  for (const text of doubts) report.warn(text);
  const asker = { app, cluster: session.cluster, report };
  if (!withData) {
    await requireSoundImages(asker, to ?? 'previous');
    if (careful && doubts.length > 0) await confirm('Roll back anyway?');
    const code = await rollOut({ ...wish, action: { action: 'rollback', careful, ...(to !== undefined && { to }) } });
    await warnOfSecrets(code);
    if (code === exits.fine) await hintAtData(session.cluster, app, report);
    return code;
  }
  const before = await volumesOn(session.cluster, app);
  const { release, atMs, volumes } = landmarkFor(before, app, to);
  await requireSoundImages(asker, release);
  report.print({ kind: 'data', app, release, atMs, volumes }, [
    `The files of ${volumes.map((name) => `${app}/${name}`).join(', ')} return to ${timeText(atMs)} (${agoText(atMs)}), when r${release} was replaced.`,
    'Their processes stop for a moment. The present files are kept as a snapshot for a week.',
  ]);
  for (const line of endedRunsLines(await appView(session.cluster, app), volumes)) report.warn(line);
  if (careful) await confirm('Roll back with the data?');
  const code = await rollOut({
    ...wish,
    action: { action: 'rollback', careful, to: release, withData, token: randomUUID() },
  });
  await warnOfSecrets(code);
  const undo = await undoCommand(session, before, app, volumes);
  if (undo !== null) report.print({ kind: 'undo', app, undo }, [`To get the later data back:  ${undo}`]);
  return code;
}
