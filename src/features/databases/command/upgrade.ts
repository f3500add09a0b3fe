// `stellwerk db upgrade`. It builds the database, asks the user, and follows the operation of the cluster.

import { buildRelease } from '../../../apps/deployment/build/build-release.ts';
import { replacedIds } from '../../../apps/deployment/candidate.ts';
import { openProject } from '../../../apps/deployment/read/open-project.ts';
import type { ReportEvent } from '../../../apps/deployment/report.ts';
import type { Session, Workspace } from '../../../apps/deployment/session.ts';
import { openStagedProject } from '../../../apps/deployment/stage.ts';
import { start } from '../../../apps/deployment/start/start.ts';
import { requireIdle } from '../../../apps/model/progress.ts';
import { stageOf } from '../../../apps/model/stages.ts';
import type { RequestOptions } from '../../../apps/project/deploy-request.ts';
import { Settings } from '../../../apps/project/settings.ts';
import { inStage } from '../../../apps/project/stages/names.ts';
import { onRelease, type ReleaseOptions } from '../../../cli/apps/deploy/session.ts';
import type { StageOptions } from '../../../cli/apps/stage-option.ts';
import { type FollowOptions, followOperation, runOperation } from '../../../cli/remote/operations/run.ts';
import type { Session as RemoteSession } from '../../../cli/remote/session.ts';
import { currentProject } from '../../../cli/remote/targets.ts';
import { exits } from '../../../client/exits.ts';
import { confirm } from '../../../terminal/ask.ts';
import { commandOf } from '../agent/change.ts';
import { type Plan, planOf, type Source } from '../agent/plan/plan.ts';
import { planUndo } from '../agent/plan/undo.ts';
import { checkUpgrade } from '../agent/plan/upgrade.ts';
import { type Selected, selectIn } from '../agent/select.ts';
import { ask } from '../agent/server.ts';
import { undo as undoOperation } from '../agent/undo.ts';
import { upgrade as upgradeOperation } from '../agent/upgrade.ts';
import { serverImageOf, titleOf } from '../engines.ts';
import type { Database } from '../of-release.ts';
import { needsCopy, renamingRefusal, sharesVolume } from '../versions.ts';
import { busyError, namesIn, runningOperation, serverIn } from './select.ts';

export interface UpgradeOptions
  extends ReleaseOptions,
    Pick<RequestOptions, 'file' | 'envFile' | 'profile' | 'builder'> {
  readonly yes: boolean;
  readonly undo: boolean;
  readonly dump: boolean;
}

export function upgrade(word: string | undefined, given: Omit<UpgradeOptions, 'wait'> & StageOptions): Promise<void> {
  const stage = given.stage ?? stageOf(word?.split('/')[0] ?? '')?.stage;
  const options = { ...given, stage, wait: true };
  return onRelease('db upgrade', options, async (connect, workspace) => {
    const [app, name] = await namesIn(word, 'run this command in the project folder, where the new version is written');
    const session = await connect(inStage(app, stage));
    const from = await selectIn(session.cluster, session.app, name);
    const running = await runningOperation(session.cluster, session.app);
    if (running !== null) {
      if (running.title !== commandOf(from, options.undo)) throw busyError(running);
      session.report.note(`Following "${running.title}", which ${running.by} has started.`);
      // Ctrl-C must not cancel the work of somebody else.
      const { onInterrupt: _, ...watching } = shownIn(session);
      return followOperation(followerOf(session), running.id, watching);
    }
    requireIdle(from.view);
    const build = (): Promise<Source> => builtSource(workspace, from, options);
    if (options.undo) return undo(session, from, build, options);
    const plan = planOf(session, from, await build(), 'upgrade');
    const renaming = renamingRefusal(from.name, from.facts, plan.to.facts);
    if (renaming !== null) throw new Error(`${renaming}\nNothing was changed.`);
    const isMajor = needsCopy(from.process, plan.to.process) || !sharesVolume(from.process, plan.to.process);
    return (isMajor ? byCopy : inPlace)(plan, options);
  });
}

async function builtSource(workspace: Workspace, { app, name }: Database, options: UpgradeOptions): Promise<Source> {
  const { file, envFile, profile, builder } = options;
  const selection = { ...(file && { file }), ...(envFile && { envFile }), ...(profile && { profile }) };
  const stage = stageOf(app);
  const opened = await (stage === null
    ? openProject(workspace, app, selection)
    : openStagedProject(workspace, stage.app, selection, stage.stage));
  if (opened.project.name !== (stage?.app ?? app))
    opened.session.report.warn(
      `The settings of ${app}/${name} come from this folder, whose project is named ${opened.project.name}.`,
    );
  const { release, built } = await buildRelease(opened.session, {
    ...opened,
    settings: new Settings(),
    source: { builder: builder ?? 'vagga', force: false, verbose: false },
    isPlan: false,
    upgraded: name,
  });
  return { release, images: built.images };
}

/** A newer image of the same version, which opens the same files. This is an ordinary update. */
async function inPlace(plan: Plan, { yes }: UpgradeOptions): Promise<number> {
  const { session, from, to, release } = plan;
  if (serverImageOf(from.process) === serverImageOf(to.process)) {
    session.report.print({ kind: 'result', app: from.app, release: from.view.release, outcome: 'unchanged' }, [
      `${from.title} has the newest image of ${titleOf(from.facts)}. For another major version, write it in the project, and run this again.`,
    ]);
    return exits.fine;
  }
  if (!yes)
    await confirm(
      `Restart ${from.title} with ${to.process.pulled ? `the image ${to.process.pulled}` : 'its new image'}?`,
    );
  const { release: id } = await plan.send();
  if (from.engine.family === 'postgres')
    await permitRebuild(plan).catch(({ message }: Error) =>
      session.report.warn(
        `${from.title} cannot be prepared for another sort order, so it will refuse an image with one: ${message}`,
      ),
    );
  return start(session, release, id, { skipsTasks: true, over: replacedIds(from.view) });
}

async function permitRebuild({ session, from, to }: Plan): Promise<void> {
  await ask(serverIn(session.cluster, from), 'permit', [serverImageOf(to.process)]);
  session.report.note(
    `If the new image sorts with another library, ${from.title} rebuilds its indexes before it is ready.`,
  );
}

async function byCopy(plan: Plan, { yes, dump }: UpgradeOptions): Promise<number> {
  const { session, from, to } = plan;
  const { app, cluster, report } = session;
  const checked = await checkUpgrade(plan, serverIn(cluster, from));
  const what = `${from.title} from ${titleOf(from.facts)} to ${titleOf(to.facts)}`;
  if (!yes) await confirm(`Upgrade ${what}? ${app} is stopped during the copy.`);
  report.print({ kind: 'upgrade', app, name: from.name, from: from.facts, to: to.facts }, [what]);
  const input = { ...checked, ...(await plan.send()), ...(dump && { byDump: true as const }) };
  return runOperation(followerOf(session), upgradeOperation, input, shownIn(session));
}

async function undo(
  session: Session,
  from: Selected,
  build: () => Promise<Source>,
  { yes }: UpgradeOptions,
): Promise<number> {
  const [plan, checked] = await planUndo(session, from, async () => (await currentProject()) && build());
  if (!yes) await confirm(`Return ${from.title} to ${titleOf(plan.to.facts)}?`);
  return runOperation(followerOf(session), undoOperation, { ...checked, ...(await plan.send()) }, shownIn(session));
}

function followerOf({ cluster, report }: Session): Pick<RemoteSession, 'cluster' | 'print'> {
  const isAside = ({ kind }: ReportEvent): boolean => kind === 'note' || kind === 'warning';
  return {
    cluster,
    print: (facts, ...lines) => report.print(facts as ReportEvent, lines, isAside(facts as ReportEvent)),
  };
}

function shownIn({ report }: Session): FollowOptions {
  return {
    onInterrupt: 'cancel',
    warn: (text) => report.note(text),
    progress(now) {
      const [step, ...text] = now?.text.split(': ') ?? [];
      if (step) report.progress(step, text.join(': '));
    },
  };
}
