// Watches a cluster through the shells of its hosts, before and after a command changes one of them.
import { realTime } from '../../client/clock.ts';
import { type Fault, faultsOf, lastingFaults, newFaults, type Patience } from './health.ts';
import { type Host, statusOn } from './login.ts';
import { isMember, NothingChanged } from './refusals.ts';
import { print, type Say } from './report.ts';
import type { ClusterStatus } from './status.ts';

/** Lets an agent come back that an interrupted command has just restarted. */
const settleMs = 20_000;
/** Shorter faults are usual while a host starts, so they are not mentioned. */
const usualMs = 30_000;

type Look = () => Promise<readonly Fault[]>;

export async function faultsOn(hosts: readonly Host[], judge = faultsOf): Promise<readonly Fault[]> {
  const each = await Promise.all(hosts.map(async (host) => judge(host.hostname, await statusOn(host))));
  return newFaults(each.flat(), []);
}

export async function firstStatus(hosts: readonly Host[]): Promise<ClusterStatus | null> {
  for (const host of hosts.filter(isMember)) {
    const status = await statusOn(host);
    if (typeof status !== 'string') return status;
  }
  return null;
}

export interface Start {
  readonly what: 'upgrade' | 'reboot' | 'change of keys';
  readonly acceptsErrors: boolean;
  /** An earlier command has stopped in the middle of a host, which may explain the errors. */
  readonly isUnfinished: boolean;
  readonly deadlineMs: number;
}

/**
 * Returns the faults that do not stop the command. Errors are not among them, or a repeated command would accept the error
 * at which it has stopped.
 */
export async function acceptedFaults(look: Look, start: Start, time = realTime): Promise<readonly Fault[]> {
  const { what, acceptsErrors, isUnfinished, deadlineMs } = start;
  let faults: readonly Fault[] = [];
  const lookForErrors: Look = async () => {
    faults = await look();
    return acceptsErrors || isUnfinished ? [] : faults.filter(({ isWarning }) => !isWarning);
  };
  const firstMs = Math.min(settleMs, deadlineMs);
  let errors = await lastingFaults(lookForErrors, { watchMs: 0, deadlineMs: firstMs }, time);
  if (errors.length > 0 && errors.every(({ isPassing }) => isPassing)) {
    print(...errors.map(({ text }) => `waiting: ${text}`));
    errors = await lastingFaults(lookForErrors, { watchMs: 0, deadlineMs: deadlineMs - firstMs }, time);
  }
  if (errors.length > 0)
    throw new NothingChanged([
      ...errors.map(({ text }) => text),
      'Correct these errors of the cluster first, or add --force. An error whose cause has passed can stay for some minutes.',
    ]);
  const accepted = faults.filter(({ isWarning }) => acceptsErrors || isWarning);
  print(...accepted.map(({ text }) => `warning: already before the ${what}: ${text}`));
  return accepted;
}

/** Throws with the faults that outlast the deadline. */
export async function untilHealthy(look: Look, patience: Patience, say: Say): Promise<void> {
  const startMs = realTime.nowMs();
  const told: Fault[] = [];
  const lookAndTell: Look = async () => {
    const faults = await look();
    const news = realTime.nowMs() - startMs < usualMs ? [] : newFaults(faults, told);
    for (const { text } of news) say(`waiting: ${text}`);
    told.push(...news);
    return faults;
  };
  const faults = await lastingFaults(lookAndTell, patience, realTime);
  if (faults.length > 0)
    throw new Error(['the cluster has new problems:', ...faults.map(({ text }) => `  ${text}`)].join('\n'));
}
