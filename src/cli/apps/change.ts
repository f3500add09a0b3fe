// Commands that send an action and wait for its effect.

import { overviewOf } from '../../agent/overview/client.ts';
import { isKind } from '../../agent/problems/kinds/all.ts';
import { awaitApp } from '../../apps/deployment/cluster/await-app.ts';
import { appNamed, appsView, appView, sendAction, usageOf } from '../../apps/deployment/cluster/requests.ts';
import { lateLines, spreadAction } from '../../apps/deployment/cluster/spread-action.ts';
import { lostByShrinking, writtenOf } from '../../apps/deployment/cluster/written.ts';
import { KillWatch } from '../../apps/deployment/start/kill-watch.ts';
import type { AppView, InstanceView, ProcessView } from '../../apps/model/api.ts';
import { mayRun } from '../../apps/model/presence.ts';
import { shortfallLines } from '../../apps/model/process-notes.ts';
import { countAfter, keptDatabaseLines, readyText } from '../../apps/model/process-text.ts';
import { hasSettled, isAmong, isStuck, oldInstances, unstopped } from '../../apps/model/progress.ts';
import { runsAlone } from '../../apps/model/release.ts';
import { removalLoss } from '../../apps/storage/model/removal-loss.ts';
import { placesOf } from '../../apps/storage/model/writers.ts';
import { ask } from '../../client/call.ts';
import { clockOf } from '../../client/clock.ts';
import { exits } from '../../client/exits.ts';
import { poll } from '../../client/poll.ts';
import { suggestion } from '../../config/suggest.ts';
import { tell, warn } from '../../terminal/tell.ts';
import { inSteps, partlyDoneText } from '../remote/interrupt.ts';
import type { WaitOptions } from '../remote/options.ts';
import type { Session } from '../remote/session.ts';
import { confirmLoss, listedVolumes } from './data-loss.ts';
import { knownState } from './lost-volumes.ts';
import { confirmDiscard, confirmRestart } from './restart-losses.ts';
import { placeText } from './status-text.ts';

export interface ScaleOptions extends WaitOptions {
  readonly yes: boolean;
}

export async function scale(
  session: Session,
  app: string,
  counts: ReadonlyMap<string, number | 'auto'>,
  { deadline, yes }: ScaleOptions,
): Promise<number> {
  const before = appNamed(await appsView(session.cluster, app), app);
  for (const name of counts.keys()) processNamed(before, name);
  const numbers = new Map([...counts].map(([name, count]) => [name, countAfter(processNamed(before, name), count)]));
  const shrinks = before.processes.some(({ name, wanted }) => wanted > (numbers.get(name) ?? wanted));
  const lost = shrinks ? lostByShrinking(before, (await writtenOf(session.cluster, app)).instances, numbers) : [];
  const consent = await confirmDiscard(app, lost, {
    action: 'If that instance ends, the change',
    question: 'Scale anyway?',
    yes,
  });
  const names: string[] = [];
  let revision = 0;
  for (const [name, instances] of counts) {
    try {
      const send = () => sendAction(session.cluster, app, { action: 'scale', process: name, instances, ...consent });
      ({ revision } = await (name === [...counts.keys()].at(-1) ? send() : inSteps(partlyDoneText, send)));
      names.push(name);
    } catch (error) {
      if (names.length === 0) throw error;
      process.stderr.write(`stellwerk scale: ${name} is unchanged: ${(error as Error).message}\n`);
    }
  }
  const code = await settle(session, { app, revision, names, deadline });
  if (before.stopped)
    session.print(
      { app, stopped: true },
      `${app} is stopped. The change takes effect with:  stellwerk apps start ${app}`,
    );
  return names.length < counts.size ? exits.partly : code;
}

export interface RestartWish extends WaitOptions {
  readonly fresh: boolean;
  readonly yes: boolean;
}

export async function restart(
  session: Session,
  before: AppView,
  name: string | undefined,
  { deadline, fresh, yes }: RestartWish,
): Promise<number> {
  const processes =
    name === undefined ? before.processes.filter(({ isDatabase }) => !isDatabase) : [processNamed(before, name)];
  const app = before.name;
  const kept = name === undefined ? keptDatabaseLines(before) : [];
  if (processes.length === 0)
    throw new Error([`${app} has no ${kept.length > 0 ? 'other ' : ''}processes`, ...kept].join('\n'));
  tell(...kept);
  const old = processes.flatMap(({ instances }) => instances);
  const consent = await confirmRestart(
    session.cluster,
    app,
    (each) => processes.some(({ name }) => name === each.process) && (fresh || !each.isKept),
    yes,
  );
  const { revision } = await sendAction(session.cluster, app, {
    action: 'restart',
    ...(name === undefined ? {} : { process: name }),
    ...(fresh && { fresh, ...consent }),
  });
  const isOld = isAmong(old);
  return settle(session, { app, revision, names: processes.map((each) => each.name), deadline, isOld });
}

/** `message` is null to resume. */
export async function setPause({ cluster, print }: Session, app: string, message: string | null): Promise<number> {
  const paused = message !== null;
  const { late, view } = await spreadAction(cluster, app, paused ? { action: 'pause', message } : { action: 'resume' });
  print(
    { app, paused, late },
    paused
      ? `${app} is paused: requests get status 503. To end it:  stellwerk apps resume ${app}`
      : resumedText(app, view),
    ...lateLines(late),
  );
  return late.length === 0 ? exits.fine : exits.partly;
}

function resumedText(app: string, view: AppView | null): string {
  if (view?.stopped) return `${app} is no longer paused, but it is stopped. To start it:  stellwerk apps start ${app}`;
  if (view?.release === null) return `${app} is no longer paused, but no release serves. See:  stellwerk status ${app}`;
  return `${app} gets requests again.`;
}

export interface RemoveOptions extends WaitOptions {
  readonly volumes: boolean;
  readonly yes: boolean;
}

export async function remove(
  { cluster, print }: Session,
  app: string,
  { volumes, deadline, yes }: RemoveOptions,
): Promise<number> {
  const before = await appView(cluster, app);
  if (volumes && !yes)
    await confirmLoss(removalLoss(app, await listedVolumes(cluster, app), before), 'Delete the data?');
  const lost = before === null ? [] : (await writtenOf(cluster, app)).instances;
  const consent = await confirmDiscard(app, lost, { action: 'The removal', question: 'Remove anyway?', yes });
  const state = await knownState(cluster);
  await sendAction(cluster, app, { action: 'remove', volumes, ...consent });
  const look = (): Promise<AppView | null> => appView(cluster, app);
  // A removed app reappears while its volumes are deleted.
  if (before === null && volumes) await poll(clockOf(cluster), 3_000, look, (view) => view !== null);
  const left = await poll(clockOf(cluster), deadline, look, (view) => view === null);
  if (left !== null) {
    const instances = [...left.processes.flatMap((each) => each.instances), ...left.runs];
    print(
      { app, removed: false },
      `${app} is still being removed.`,
      ...instances.map(({ name, host, state }) => `  ${name} on ${host} is ${state}`),
      ...left.warnings,
    );
    return exits.partly;
  }
  const unused = (before?.idleVolumes ?? []).filter(({ kind }) => kind === 'unused');
  const all = [...(before?.processes.flatMap((each) => each.volumes) ?? []), ...unused];
  const kept = volumes ? [] : all.filter(({ host }) => host !== null);
  const hosts = ((await knownState(cluster)) ?? state)?.hosts ?? {};
  const running = placesOf(state?.apps[app]).filter((host) => mayRun(hosts[host]));
  const stored = await ask(cluster, 'GET /v1/apps/:app/secrets', { params: { app } });
  const hasSecrets = stored.ok && Object.keys(stored.value.secrets).length > 0;
  print(
    { app, removed: true, kept, ...(running.length > 0 && { mayRunOn: running }) },
    `${app} is removed${volumes ? ', with its volumes' : ''}.`,
    ...running.map(
      (host) => `  It may still run on ${host}, because only the agent there or the end of a lease stops it.`,
    ),
    ...kept.map(({ name, host }) => `  The volume "${name}" stays on ${host}.`),
    ...(hasSecrets
      ? [`  Its secrets stay, and the next app with this name gets them. See:  stellwerk secrets list ${app}`]
      : []),
    ...(lost.some(({ isKept }) => isKept)
      ? [`For a week, you can fetch its written files:  stellwerk apps files ${app}`]
      : []),
    ...(kept.length === 0 ? [] : [`To delete the data:  stellwerk apps remove ${app} --volumes`]),
  );
  return running.length === 0 ? exits.fine : exits.partly;
}

export function processNamed({ name: app, processes }: AppView, name: string): ProcessView {
  const found = processes.find((each) => each.name === name);
  if (found !== undefined) return found;
  throw new Error(
    `${app} has no process "${name}"${suggestion(
      name,
      processes.map((each) => each.name),
    )}`,
  );
}

interface Change {
  readonly app: string;
  readonly revision: number;
  /** Of the processes. */
  readonly names: readonly string[];
  readonly deadline: number;
  /** Whether the change replaces the instance. */
  readonly isOld?: (instance: InstanceView) => boolean;
}

/** Waits until the processes are complete or cannot get further, and prints their state. */
export async function settle(
  { cluster, print }: Pick<Session, 'cluster' | 'print'>,
  { app, revision, names, deadline, isOld = () => false }: Change,
): Promise<number> {
  const isComplete = (each: ProcessView): boolean => hasSettled(each, isOld);
  const chosen = ({ processes }: AppView): readonly ProcessView[] =>
    processes.filter(({ name }) => names.includes(name));
  const [told, kills] = [new Set<string>(), new KillWatch()];
  let noImage = null as string | null;
  const view = await awaitApp(cluster, app, deadline, async (view) => {
    if (view === null || view.removing) return true;
    kills.see(view);
    noImage = chosen(view).some(({ unplaced }) => unplaced !== null) ? await missingImageText(cluster, app) : null;
    for (const line of chosen(view).flatMap((each) => shortfallLines(app, { ...each, unplaced: null }, null))) {
      if (!told.has(line)) tell(line);
      told.add(line);
    }
    return (
      view.revision >= revision &&
      (noImage !== null || chosen(view).every((each) => isComplete(each) || isStuck(each, view)))
    );
  });
  if (view === null || view.removing) throw new Error(`${app} has been removed`);
  warn(...(await kills.warnings(cluster)));
  if (view.revision < revision) {
    print(
      { app, done: false },
      `The leader has accepted it, but ${cluster.targets()[0]} does not have the new schedule yet.`,
    );
    return exits.partly;
  }
  if (noImage !== null) {
    print({ app, done: false }, noImage);
    return exits.partly;
  }
  const isDone = chosen(view).every(isComplete);
  const usage = isDone ? null : await usageOf(cluster, app, 60);
  for (const each of chosen(view)) {
    const { name, ready, wanted, unplaced } = each;
    const count = each.stopped ? readyText(each) : `${ready} of ${wanted} ready`;
    print(
      { app, process: name, done: isComplete(each), ready, wanted, unplaced },
      ...(unplaced === null ? [`${app}/${name}: ${count}   ${placeText(each)}`.trimEnd()] : []),
      ...shortfallLines(app, each, usage),
      ...(each.instances.some(({ cause }) => cause?.code === 'other-collation')
        ? [`It gets no connections until you run:  stellwerk db reindex ${app}/${name}`]
        : []),
      ...(each.lacksVolume ? view.warnings : []),
      ...unstopped(each).map(
        (one) =>
          `  ${one.name} on ${one.host} may still accept writes, because only the agent there or the end of a lease stops it`,
      ),
      ...oldInstances(each, isOld).map((old) => `  ${old.name} on ${old.host} ${fateOf(old, each)}`),
    );
  }
  return isDone ? exits.fine : exits.partly;
}

function fateOf({ isAgentDown, isBlank, ...instance }: InstanceView, process: ProcessView): string {
  const keepsFiles = instance.keepsFiles && !isBlank;
  if (!runsAlone(process) && !isAgentDown && keepsFiles)
    return 'waits for the instances before it, an update or its host; see: stellwerk status';
  if (!runsAlone(process) && !keepsFiles) return 'runs until its successor is ready';
  return isAgentDown ? 'cannot be restarted until the agent there runs' : 'has not stopped yet';
}

/** The scheduler waits for an image without a limit, also if nobody can send it. */
async function missingImageText(cluster: Session['cluster'], app: string): Promise<string | null> {
  const found = (await overviewOf(cluster)).problems.find((each) => isKind(each, 'image-missing') && each.role === app);
  return found === undefined ? null : `The change is made, but ${found.message} ${found.advice}`;
}
