// `stellwerk db upgrade`. Until the switch, the old volume is only read, and its release still serves.

import { countDifferences, countsIn, countsText } from '../../../apps/databases/counts.ts';
import { isEntry, titleOf } from '../../../apps/databases/engines.ts';
import type { Database } from '../../../apps/databases/of-release.ts';
import { partialCopies, spaceShortage, upgradeNote } from '../../../apps/databases/upgrade.ts';
import {
  needsCopy,
  renamingRefusal,
  sharesVolume,
  versionRefusal,
  versionStep,
} from '../../../apps/databases/versions.ts';
import { ActionRefused, appView } from '../../../apps/deployment/cluster/requests.ts';
import { possibleLosses } from '../../../apps/deployment/cluster/written.ts';
import type { Session } from '../../../apps/deployment/session.ts';
import { start } from '../../../apps/deployment/start/start.ts';
import type { AppView, CopyView } from '../../../apps/model/api.ts';
import { requireIdle } from '../../../apps/model/progress.ts';
import { stageOf } from '../../../apps/model/stages.ts';
import { inStage } from '../../../apps/project/stages/names.ts';
import { type DisksView, diskPath } from '../../../apps/storage/model/disk.ts';
import { formatDuration } from '../../../base/durations.ts';
import { formatBytes } from '../../../base/quantities.ts';
import { clockOf } from '../../../client/clock.ts';
import { exits, PartlyDone, UsageError } from '../../../client/exits.ts';
import { poll } from '../../../client/poll.ts';
import { canAsk, confirm } from '../../../terminal/ask.ts';
import { inSteps } from '../../remote/interrupt.ts';
import { currentProject } from '../../remote/targets.ts';
import { settle } from '../change.ts';
import { onRelease } from '../deploy/session.ts';
import type { StageOptions } from '../stage-option.ts';
import {
  builtSource,
  type Change,
  changeOf,
  quietSession,
  removeVolume,
  retire,
  switchTo,
  type UpgradeOptions,
  volumeDeadlineMs,
  volumesOnlyOf,
} from './change.ts';
import { Isolation } from './isolation.ts';
import { leftovers } from './leftovers.ts';
import { selectIn } from './select.ts';
import { ask, outputOf, type Server, serverOf, ToolFailure } from './server.ts';
import { undo } from './undo.ts';

/** The host measures its folders for the answer. */
const diskMs = 120_000;

export function upgrade(word: string | undefined, given: Omit<UpgradeOptions, 'wait'> & StageOptions): Promise<void> {
  const stage = given.stage ?? stageOf(word?.split('/')[0] ?? '')?.stage;
  const options = { ...given, stage, wait: true };
  return onRelease('db upgrade', options, async (connect, workspace) => {
    const [app, name] = await namesIn(word);
    const session = await connect(inStage(app, stage));
    const from = await selectIn(session.cluster, session.app, name);
    requireIdle(from.view);
    if (options.undo) return undo(workspace, session, from, options);
    const source = await builtSource(workspace, from, options);
    const change = changeOf(session, from, source, upgradeNote);
    const renaming = renamingRefusal(from.name, from.facts, change.to.facts);
    if (renaming !== null) throw new Error(`${renaming}\nNothing was changed.`);
    const isMajor = needsCopy(from.process, change.to.process) || !sharesVolume(from.process, change.to.process);
    return (isMajor ? byCopy : inPlace)(change, options);
  });
}

/** A single word names a database in a project folder, unless it is the name of that app. */
async function namesIn(word: string | undefined): Promise<readonly [app: string, name: string | undefined]> {
  const [first, second] = word?.split('/') ?? [];
  if (first && second !== undefined) return [first, second];
  const own = (await currentProject())?.name;
  if (first && (own === undefined || (stageOf(first)?.app ?? first) === own)) return [first, undefined];
  if (own === undefined)
    throw new UsageError('run this command in the project folder, where the new version is written');
  return [own, first];
}

/** A newer image of the same version, which opens the same files. */
async function inPlace(change: Change, { yes }: UpgradeOptions): Promise<number> {
  const { session, from, to, release, id } = change;
  const imageOf = ({ process }: Database): string => process.pulled ?? process.plainImage ?? process.image;
  if (imageOf(from) === imageOf(to)) {
    session.report.print({ kind: 'result', app: from.app, release: from.view.release, outcome: 'unchanged' }, [
      `${from.title} has the newest image of ${titleOf(from.facts)}. For another major version, write it in the project, and run this again.`,
    ]);
    return exits.fine;
  }
  if (!yes && canAsk())
    await confirm(
      `Restart ${from.title} with ${to.process.pulled ? `the image ${to.process.pulled}` : 'its new image'}?`,
    );
  await change.send();
  return start(session, release, id);
}

function refusalOf({ from, to, release }: Change): string | null {
  if (
    isEntry(from.facts) !== isEntry(to.facts) ||
    from.engine.family !== to.engine.family ||
    versionStep(from.facts, to.facts) < 0
  )
    return (
      versionRefusal(from.app, from.release, release, from.process.volumes) ??
      `${from.title} cannot become ${titleOf(to.facts)}`
    );
  if (!sharesVolume(from.process, to.process)) return null;
  const version = to.facts.version ?? 'new';
  return `${titleOf(to.facts)} needs a volume of its own, so that the old data stays. In the project, give ${from.name} the volume "${from.name}-${version.replace('.', '-')}" at ${to.engine.dataPath(version)} in place of "${from.process.volumes[0]}", and run this again.`;
}

function copiesOf(view: AppView | null, { process }: Database): readonly CopyView[] {
  return (view?.storage ?? []).flatMap(({ name, copies }) => (process.volumes.includes(name) ? copies : []));
}

const withoutCopies =
  'Try again when copies work. Or write "copies: 0" without "failover: auto" in its storage, and run this again.';

/** The upgrade would wait in vain for the copy of the new volume, while the app is stopped. */
function copyRefusal({ from, to, release }: Change): string | null {
  if (to.process.volumes.every((name) => release.storage?.[name]?.copies === 0)) return null;
  const late = copiesOf(from.view, from).find(({ state }) => state === 'behind');
  return late === undefined
    ? null
    : `the copy of ${from.title} on ${late.host} is behind${late.problem ? `: ${late.problem}` : ''}. ${withoutCopies}`;
}

/** The export checks this again, but by then the app is stopped. */
async function exportRefusal(server: Server): Promise<string | null> {
  return ask(server, 'exportable').then(
    () => null,
    (error: Error) => (error instanceof ToolFailure ? error.message : Promise.reject(error)),
  );
}

async function spaceRefusal({ cluster, report }: Session, server: Server): Promise<string | null> {
  const { host } = server;
  const space = await ask(server, 'space');
  const shortage = spaceShortage(space, host);
  if (shortage === null) return null;
  const { status, value } = await cluster.get(`${diskPath}?${new URLSearchParams({ host })}`, diskMs);
  const pool = status === 200 ? (value as DisksView).hosts[host]?.pool : undefined;
  if (typeof pool === 'object') return spaceShortage(space, host, pool.growthBytes);
  // A person who is limited to some apps may not ask.
  report.warn(`It is not known whether the pool can grow, and ${shortage}`);
  return null;
}

async function byCopy(change: Change, { yes }: UpgradeOptions): Promise<number> {
  const { session, from, to } = change;
  const { app, cluster, report } = session;
  const server = serverOf(cluster, from);
  const refusal =
    refusalOf(change) ?? copyRefusal(change) ?? (await exportRefusal(server)) ?? (await spaceRefusal(session, server));
  if (refusal !== null) throw new Error(`${refusal}\nNothing was changed.`);
  const taken = await leftovers(change);
  const clients = Object.entries({ ...change.release.processes, ...change.release.jobs }).filter(
    ([, { pulled }]) => pulled !== undefined && pulled.split('@')[0] === from.process.pulled?.split('@')[0],
  );
  for (const [name] of clients.filter(([each]) => each !== from.name))
    report.warn(
      `${name} keeps the image of ${titleOf(from.facts)}, whose tools may refuse the new server. Deploy it with the new image afterwards.`,
    );
  for (const text of await possibleLosses(cluster, app, 'the upgrade')) report.warn(text);
  const what = `${from.title} from ${titleOf(from.facts)} to ${titleOf(to.facts)}`;
  if (!yes && canAsk()) await confirm(`Upgrade ${what}? ${app} is stopped during the copy.`);
  report.print({ kind: 'upgrade', app, name: from.name, from: from.facts, to: to.facts }, [what]);
  await change.send();
  for (const volume of taken) await removeVolume(session, volume);

  const isolation = new Isolation(cluster, app);
  await inSteps(returnText(change), () => copy(change, isolation, server.host)).catch((error: Error) =>
    giveUp(change, isolation, error),
  );
  isolation.close();
  const code = await switchTo(change, isolation.token).catch((error: Error) =>
    error instanceof ActionRefused ? giveUp(change, isolation, error) : Promise.reject(error),
  );
  return finish(change, code);
}

async function copy(change: Change, isolation: Isolation, host: string): Promise<void> {
  const {
    session: { app, report },
    from,
    to,
    id,
  } = change;
  const startMs = performance.now();
  const [before, after] = [titleOf(from.facts), titleOf(to.facts)];
  report.progress('start', after);
  const target = await isolation.startServer(to, id, host);
  report.step('start', `${after} on ${host}, with the new volume "${to.process.volumes[0]}"`);
  report.progress('stop', app);
  await isolation.stopApp(`the upgrade of ${from.name}`);
  const source = await isolation.startServer(from, from.view.release ?? 0, host);
  report.step('stop', `no program of ${app} runs, and nothing else reaches ${before}`);
  let bytes = 0;
  async function* shown(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const chunk of chunks) {
      bytes += chunk.length;
      yield chunk;
    }
  }
  const ticker = setInterval(() => report.progress('copy', `${formatBytes(bytes)} compressed`), 200);
  await ask(target, 'import', [], shown(outputOf(source, 'export')))
    .catch((error: Error) =>
      Promise.reject(isolation.signal.aborted ? error : new Error(`the copy has failed: ${error.message}`)),
    )
    .finally(() => clearInterval(ticker));
  report.step('copy', `${formatBytes(bytes)} compressed`);
  report.progress('compare', 'counting rows');
  const [old, copied] = await Promise.all([ask(source, 'counts').then(countsIn), ask(target, 'counts').then(countsIn)]);
  const differences = countDifferences(old, copied);
  if (differences.length > 0) throw new Error(['the copy differs:', ...differences.slice(0, 10)].join('\n  '));
  report.step('compare', `both have ${countsText(from.engine, old)}`);
  const filledMs = Number(await ask(target, 'stamp')) * 1000;
  await isolation.endServers();
  await untilCopied(change, filledMs, Math.max(volumeDeadlineMs, performance.now() - startMs), isolation.signal);
}

/** After the switch, a failover would otherwise start the app on a snapshot from the middle of the import. */
async function untilCopied(
  { session, release, to }: Change,
  filledMs: number,
  withinMs: number,
  signal: AbortSignal,
): Promise<void> {
  const { app, cluster, report } = session;
  let hasWaited = false;
  let problems: readonly string[] = [];
  const look = async (): Promise<readonly string[]> => {
    const view = await appView(cluster, app);
    const hosts = partialCopies(view?.storage ?? [], release, to, filledMs);
    problems = copiesOf(view, to).flatMap(({ problem }) => problem ?? []);
    signal.throwIfAborted();
    hasWaited ||= hosts.length > 0;
    if (hosts.length > 0) report.progress('protect', `copying the new volume to ${hosts.join(', ')}`);
    return hosts;
  };
  const late = await poll(clockOf(cluster), withinMs, look, (hosts) => hosts.length === 0);
  if (late.length > 0)
    throw new Error(
      `the new data has not reached ${late.join(', ')} within ${formatDuration(withinMs)}${problems.map((each) => `: ${each}`).join('')}. ${withoutCopies}`,
    );
  if (hasWaited) report.step('protect', 'the copy of the new volume is complete');
}

function giveUp(change: Change, isolation: Isolation, error: Error): Promise<never> {
  isolation.close();
  return inSteps(returnText(change), () => returnToOld(change, isolation, error));
}

function returnText({ from }: Change): string {
  return `${from.app} returns to ${titleOf(from.facts)}, with all its data. Without this command, that takes up to two minutes.`;
}

async function returnToOld({ session, from, to }: Change, isolation: Isolation, { message }: Error): Promise<never> {
  const { app, report } = session;
  report.note(`The upgrade is given up.`);
  const kept = `${from.title} still has ${titleOf(from.facts)} and all its data.`;
  await isolation.endServers();
  const revision = await isolation.startApp().catch((error: Error) => {
    throw new PartlyDone(
      `${message}\n${kept} ${app} starts within two minutes after the cluster has a leader: ${error.message}`,
    );
  });
  const names = from.view.processes.filter(({ once }) => once === undefined).map(({ name }) => name);
  const code =
    revision === null
      ? exits.fine
      : await settle(quietSession(session), { app, revision, names, deadline: volumeDeadlineMs });
  // Another attempt removes the volume if this fails.
  for (const volume of await volumesOnlyOf(session, to, from)) await removeVolume(session, volume).catch(() => {});
  const runs = code === exits.fine && !(await appView(session.cluster, app))?.stopped;
  throw new Error(`${message}\n${kept} ${runs ? `${app} runs.` : `See:  stellwerk status ${app}`}`);
}

/** The old volume is removed only when the new one serves, and has the copies that protect it. */
async function finish({ session, from, to }: Change, code: number): Promise<number> {
  const { app, cluster, report } = session;
  const back = `stellwerk db upgrade ${from.title} --undo`;
  if (code !== exits.fine)
    throw new PartlyDone(
      `${from.title} has switched to ${titleOf(to.facts)}, but ${app} is not ready. To return to ${titleOf(from.facts)}:  ${back}`,
    );
  const hasCopies = (view: AppView | null, database: Database): boolean =>
    copiesOf(view, database).some(({ state }) => state === 'current');
  const lines = await inSteps(
    `The upgrade is complete. The volume "${from.process.volumes[0]}" may stay; see:  stellwerk volumes list ${app}`,
    async () => {
      if (hasCopies(from.view, from) && !hasCopies(await appView(cluster, app), to))
        return [
          `No other host has the new data yet, so the volume "${from.process.volumes[0]}" stays until you remove it. See:  stellwerk volumes list ${app}`,
        ];
      return Promise.all((await volumesOnlyOf(session, from, to)).map((volume) => retire(session, volume)));
    },
  );
  report.print({ kind: 'upgraded', app, name: from.name, undo: back }, [
    `${from.title} has ${titleOf(to.facts)}.`,
    ...lines,
    `To return to ${titleOf(from.facts)}, and give up all writes from now on:  ${back}`,
  ]);
  return exits.fine;
}
