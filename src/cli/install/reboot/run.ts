// `stellwerk hosts reboot HOST…`: takes the hosts in turn, and leaves the cluster in order if it has to stop.

import { existsSync, readFileSync } from 'node:fs';
import { exits } from '../../../client/exits.ts';
import { type Host, type LogIn, statusOn, withHosts } from '../login.ts';
import { hostProblems, refuseIfAny, versionProblems } from '../refusals.ts';
import { print } from '../report.ts';
import { otherMembers } from '../status.ts';
import { beginTurns, stopped } from '../turns.ts';
import { firstStatus } from '../watch.ts';
import { bootOf } from './machine.ts';
import type { RebootOptions } from './options.ts';
import { faultsWithCopies, type Progress, planReboot, type Step, stopLines } from './plan.ts';
import { endSilences } from './silences.ts';
import { type Logins, takeTurn } from './turn.ts';

export function runReboot(targets: readonly string[], options: RebootOptions): Promise<number> {
  let progress: Progress | null = null;
  const wayOn = (): string =>
    progress === null
      ? 'Nothing was changed.'
      : ['The silences end by themselves; see: stellwerk alerts', ...stopLines(progress, options)].join('\n');
  const note = (now: Progress): void => {
    progress = now;
  };
  return withHosts(targets, (hosts, logIn) => rebootAll(hosts, logIn, options, note), wayOn);
}

async function rebootAll(
  hosts: readonly Host[],
  logIn: LogIn,
  options: RebootOptions,
  note: (progress: Progress) => void,
): Promise<number> {
  const steps = await stepsFor(hosts);
  const logins = loginsOf(hosts, logIn);
  const { each, check } = await beginTurns({
    ...{ what: 'reboot', hosts, options, judge: faultsWithCopies, reachable: logins.reachable },
    isUnfinished: steps.some(({ isUnfinished }) => isUnfinished),
  });
  let progress: Progress = { done: [], left: hosts, current: null };
  const report = (change: (before: Progress) => Progress): void => {
    progress = change(progress);
    note(progress);
  };
  try {
    await each(steps, (step, say) => takeTurn({ step, logins, check, options, report, say }));
  } catch (error) {
    const silences = (await endAnySilences(logins)) ? [] : ['The silences cannot be ended now, and end by themselves.'];
    throw stopped(error, [...silences, ...stopLines(progress, options)]);
  }
  const status = await firstStatus(await logins.reachable()).catch(() => null);
  const others = status === null ? [] : otherMembers(status, progress.done).map(({ hostname }) => hostname);
  print(`Rebooted: ${progress.done.join(', ')}.${others.length === 0 ? '' : ` Not named: ${others.join(', ')}.`}`);
  return exits.fine;
}

async function stepsFor(hosts: readonly Host[]): Promise<readonly Step<Host>[]> {
  refuseIfAny([...hostProblems(hosts), ...versionProblems(hosts)]);
  const ownId = existsSync('/etc/machine-id') ? readFileSync('/etc/machine-id', 'utf8').trim() : null;
  const seen = hosts.map(async (host) => ({
    host,
    status: await statusOn(host),
    boot: await bootOf(host),
    isLocal: host.machineId === ownId,
  }));
  return planReboot(await Promise.all(seen));
}

/** A reboot also ends the connections for which that host is the jump host. */
function loginsOf(hosts: readonly Host[], logIn: LogIn): Logins {
  const latest = new Map(hosts.map((host) => [host.target, host]));
  const again: LogIn = async (host) => {
    const next = await logIn(host);
    latest.set(host.target, next);
    return next;
  };
  const reach: LogIn = (host) => {
    const known = latest.get(host.target) ?? host;
    return known.shell.run('true').then(
      () => known,
      () => again(known),
    );
  };
  async function reachable(): Promise<readonly Host[]> {
    const found: Host[] = [];
    // One after the other, because ssh may ask at the terminal.
    for (const host of hosts) found.push(...(await reach(host).then(Array.of<Host>, () => [])));
    return found;
  }
  return { again, reach, reachable };
}

/** What has stopped the command deserves its alarm. */
async function endAnySilences(logins: Logins): Promise<boolean> {
  for (const { shell } of await logins.reachable()) {
    const hasEnded = await endSilences(shell).then(
      () => true,
      () => false,
    );
    if (hasEnded) return true;
  }
  return false;
}
