// `stellwerk db convert`. It deploys the serving release with the mark of the log, and restarts the database.

import { locate, unloggableText } from '../../../agent/databases/plan/restore.ts';
import { converted } from '../../../apps/databases/convert.ts';
import { type Selected, selectIn } from '../../../apps/databases/select.ts';
import { replacedIds } from '../../../apps/deployment/candidate.ts';
import { appsView, appView, sendAction } from '../../../apps/deployment/cluster/requests.ts';
import { send, signerOf } from '../../../apps/deployment/send/send.ts';
import type { Session } from '../../../apps/deployment/session.ts';
import { start } from '../../../apps/deployment/start/start.ts';
import { isAmong, requireIdle } from '../../../apps/model/progress.ts';
import { stageOf } from '../../../apps/model/stages.ts';
import { packRelease } from '../../../apps/project/image/pack-release.ts';
import { inStage } from '../../../apps/project/stages/names.ts';
import { insideText, unreplayableText } from '../../../apps/storage/model/log-notes.ts';
import type { LiveLogView } from '../../../apps/storage/model/log-view.ts';
import { can } from '../../../base/host-capabilities.ts';
import { clockOf } from '../../../client/clock.ts';
import { exits, PartlyDone } from '../../../client/exits.ts';
import { observerOf } from '../../../client/observer.ts';
import { poll } from '../../../client/poll.ts';
import { confirm } from '../../../terminal/ask.ts';
import { settle } from '../change.ts';
import { onRelease, type ReleaseOptions } from '../deploy/session.ts';
import type { StageOptions } from '../stage-option.ts';
import { namesIn } from './select.ts';

export interface ConvertOptions extends Omit<ReleaseOptions, 'wait'>, StageOptions {
  readonly yes: boolean;
}

/** For the host to find the log, or to move it. */
const noticeMs = 90_000;

export function convert(word: string | undefined, given: ConvertOptions): Promise<void> {
  const stage = given.stage ?? stageOf(word?.split('/')[0] ?? '')?.stage;
  return onRelease('db convert', { ...given, stage, wait: true }, async (connect) => {
    const [app, name] = await namesIn(word, 'name the database as APP/NAME, or run this in its project folder');
    const session = await connect(inStage(app, stage));
    const { cluster } = session;
    const database = await selectIn(cluster, session.app, name);
    const reason = unloggableText(database);
    if (reason !== null) throw new Error(reason);
    if (!can((await appsView(cluster, '')).level ?? 0, 'volume-logs'))
      throw new Error('this needs version 0.5.0 on all hosts. Upgrade them first:  stellwerk hosts upgrade HOST');
    const { title, view, release, volume } = await locate(cluster, database);
    if (volume.state !== 'ready')
      throw new Error(`the volume of ${title} is ${volume.state}. See:  stellwerk status ${session.app}`);
    if (volume.obstacle !== null)
      throw new Error(`the log needs snapshots, and ${title} gets none on ${volume.host}: ${volume.obstacle}`);
    const isMarked = release.storage?.[volume.name]?.log === true;
    const live = volume.log?.live;
    if (isMarked && live && live.place !== 'movable') return result(session, database, live);
    requireIdle(view);
    if (!given.yes) await confirm(`Convert ${title}? It restarts once.`);
    return observerOf(cluster).inSteps(`${title} may not be converted yet. Repeat the command.`, async () => {
      const code = isMarked ? exits.fine : await deployMark(session, database, volume.name);
      return code === exits.fine ? moveLog(session, database) : code;
    });
  });
}

async function deployMark(session: Session, { app, title, view, release }: Selected, volume: string): Promise<number> {
  const marked = converted(release, volume, session.cluster.user);
  const packed = packRelease(marked);
  const number = Math.max(...view.releases.map((each) => each.number)) + 1;
  session.report.print({ kind: 'release', app, release: number }, [
    `${app} r${number}   r${view.release} with the log of ${title}`,
  ]);
  await send(session, await signerOf(session), packed, []);
  return start(session, marked, packed.id, { skipsTasks: true, over: replacedIds(view) });
}

/** The host moves the log when the database starts. */
async function moveLog(session: Session, database: Selected): Promise<number> {
  const [{ cluster, report }, { app, name, title, process }] = [session, database];
  const liveLog = (isFinal: (live: LiveLogView) => boolean) =>
    poll(
      clockOf(cluster),
      noticeMs,
      async () => (await locate(cluster, database)).volume.log?.live,
      (live) => live != null && isFinal(live),
    );
  report.progress('log', 'waiting for the host');
  let live = await liveLog(() => true);
  if (live?.place === 'movable') {
    const { instances = [] } = (await appView(cluster, app))?.processes.find((each) => each.name === name) ?? {};
    report.progress('log', `restarting ${title}`);
    const { revision } = await sendAction(cluster, app, { action: 'restart', process: name });
    const change = { app, revision, names: [name], deadline: process.update.readyWithinMs, isOld: isAmong(instances) };
    const print = (facts: object, ...lines: readonly string[]): void =>
      report.print({ kind: 'restart', ...facts }, lines);
    const code = await settle({ cluster, print }, change);
    if (code !== exits.fine) return code;
    if (instances.length > 0) live = await liveLog(({ place }) => place !== 'movable');
  }
  if (!live)
    throw new PartlyDone(`the host of ${title} has not found its log. Repeat the command when the database is ready.`);
  return result(session, database, live);
}

async function result({ cluster, report }: Session, database: Selected, live: LiveLogView): Promise<number> {
  const { app, name, title, volume } = await locate(cluster, database);
  const host = volume.host ?? '';
  const places = {
    outside: `The log of ${title} is outside the pool of ${host}, where writes have the speed of the disk.`,
    movable: `The log of ${title} is still in the pool. ${host} moves it at the next start of the database.`,
    inside:
      insideText(volume.name, host, live) ??
      `The log of ${title} stays in the pool, because the pool of ${host} is not a file on the host's own disk.`,
  };
  report.print({ kind: 'converted', app, name, ...live }, [
    places[live.place],
    live.isReplayable
      ? `The hosts keep its past for a week. For the times to which it can return:  stellwerk db restore ${title}`
      : unreplayableText(volume.name),
  ]);
  return live.isReplayable && (live.place === 'outside' || live.obstacle === 'pool') ? exits.fine : exits.partly;
}
