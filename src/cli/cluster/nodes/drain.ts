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
import { shortfallLines } from '../../../apps/model/process-notes.ts';
import { clockOf } from '../../../client/clock.ts';
import { exits } from '../../../client/exits.ts';
import { poll } from '../../../client/poll.ts';
import { runOperation } from '../../remote/operations/run.ts';
import type { WaitOptions } from '../../remote/options.ts';
import type { Session } from '../../remote/session.ts';

export interface DrainOptions extends WaitOptions {
  readonly reason?: string;
  readonly stopRest: boolean;
  readonly keepVolumes: boolean;
}

/** A change of the drained hosts starts a round, at most 1 s after the last one. */
const roundMs = 2_000;

export async function drain(session: Session, node: string, options: DrainOptions): Promise<number> {
  const { reason, stopRest, keepVolumes, deadline: deadlineMs } = options;
  const host = (await overviewOf(session.cluster)).nodes.find(({ id }) => id === node)?.hostname ?? node;
  const input = { host, reason, stopRest, keepVolumes, deadlineMs };
  // The operation waits for a majority with room on its disks, but the mark takes effect without that.
  const onUnconfirmed = () => setDrained(session.cluster, { node, reason }, () => {});
  return runOperation(session, drainOperation, input, { replaces: true, onUnconfirmed });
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
