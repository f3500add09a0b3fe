import { setDrained } from '../../../agent/drain/context.ts';
import {
  gainedHosts,
  isComingTo,
  isMissingOn,
  movesFrom,
  processesOf,
  undrainedText,
} from '../../../agent/drain/model/work.ts';
import { drainOperation } from '../../../agent/drain/operation.ts';
import { overviewOf } from '../../../agent/overview/client.ts';
import { allApps } from '../../../apps/deployment/cluster/requests.ts';
import { lossWarnings, writtenOf } from '../../../apps/deployment/cluster/written.ts';
import { shortfallLines } from '../../../apps/model/process-notes.ts';
import { workOn } from '../../../base/at-once.ts';
import { clockOf } from '../../../client/clock.ts';
import { exits } from '../../../client/exits.ts';
import { poll } from '../../../client/poll.ts';
import { confirm } from '../../../terminal/ask.ts';
import { warn } from '../../../terminal/tell.ts';
import { runOperation } from '../../remote/operations/run.ts';
import type { WaitOptions } from '../../remote/options.ts';
import type { Session } from '../../remote/session.ts';

export interface DrainOptions extends WaitOptions {
  readonly reason?: string;
  readonly forReboot?: true;
  readonly leavingBoot?: string;
  readonly stopRest: boolean;
  readonly keepVolumes: boolean;
  readonly keepFiles: boolean;
  readonly yes: boolean;
}

/** A change of the drained hosts starts a round, at most 1 s after the last one. */
const roundMs = 2_000;
/** Each request makes the hosts search the files of an app. */
const searchesAtOnce = 4;

export async function drain(session: Session, node: string, options: DrainOptions): Promise<number> {
  const { reason, stopRest, keepVolumes, deadline: deadlineMs } = options;
  const host = (await overviewOf(session.cluster)).nodes.find(({ id }) => id === node)?.hostname ?? node;
  const discardFiles = await confirmDiscards(session, host, options);
  const why = { reason, ...(options.forReboot && { reboot: { boot: options.leavingBoot ?? null } }) };
  const input = { host, ...why, stopRest, keepVolumes, ...(discardFiles && { discardFiles }), deadlineMs };
  // The operation waits for a majority with room on its disks, but the mark takes effect without that.
  const onUnconfirmed = () => setDrained(session.cluster, { node, ...why }, () => {});
  return runOperation(session, drainOperation, input, { replaces: true, onUnconfirmed });
}

/** Returns whether the drain may discard data that instances have written outside their volumes. */
async function confirmDiscards({ cluster }: Session, host: string, options: DrainOptions): Promise<boolean> {
  const { keepFiles, keepVolumes, stopRest, yes } = options;
  if (keepFiles) return false;
  const writers = (await allApps(cluster)).filter(({ processes }) =>
    processes.some(({ instances }) => instances.some((each) => each.host === host)),
  );
  const warnings: string[] = [];
  await workOn(writers, searchesAtOnce, async ({ name: app, processes }) => {
    const stays = (name: string): boolean =>
      keepVolumes && !stopRest && processes.some((each) => each.name === name && each.volumes.length > 0);
    const lost = (await writtenOf(cluster, app)).instances.filter((each) => each.host === host && !stays(each.process));
    warnings.push(...lossWarnings(app, lost, 'The drain').map((text) => `${app}/${text}`));
  });
  warn(...warnings.sort());
  if (warnings.length > 0 && !yes) await confirm('Drain anyway? --keep-files would leave these instances on the host.');
  return yes || warnings.length > 0;
}

export async function undrain({ cluster, print }: Session, node: string, { deadline }: WaitOptions): Promise<number> {
  const before = processesOf(await allApps(cluster));
  const host = await setDrained(cluster, { node, undo: true }, (line) => process.stderr.write(`${line}\n`));
  if (before.size === 0) {
    print({ host, started: [] }, `${host} gets work again.`);
    return exits.fine;
  }
  await clockOf(cluster).sleep(roundMs);
  const apps = await poll(
    clockOf(cluster),
    deadline,
    () => allApps(cluster),
    (now) => ![...processesOf(now).values()].some((each) => isComingTo(host, each)),
  );
  const started = [...processesOf(apps)]
    .filter(([name, now]) => gainedHosts(before.get(name), now).includes(host))
    .map(([name]) => name);
  const missing = apps.flatMap(({ name, processes }) =>
    processes
      .filter((each) => isMissingOn(host, each))
      .flatMap((each) => [`${name}/${each.name} is not ready there.`, ...shortfallLines(name, each, null)]),
  );
  print({ host, started }, undrainedText(host, started), ...movesFrom(host, apps), ...missing);
  return missing.length === 0 ? exits.fine : exits.partly;
}
