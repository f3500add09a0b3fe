// The turn of one host: drain, the operator's command, reboot, undrain.

import { losesMajority } from '../../../agent/drain/model/majority.ts';
import { labelOf, type Work } from '../../../agent/drain/model/work.ts';
import { rebootingReason, rebootMarkOf, rebootReason } from '../../../base/older-hosts.ts';
import { type Host, type LogIn, statusOn } from '../login.ts';
import type { Say } from '../report.ts';
import { quoted } from '../shell.ts';
import type { ClusterStatus } from '../status.ts';
import type { Turns } from '../turns.ts';
import { drainProgress, drainResult } from './drain-result.ts';
import { bootOf, runCommand, startReboot, untilBooted } from './machine.ts';
import { type RebootOptions, silenceMs } from './options.ts';
import { faultsOfHosts, localNotice, type Progress, type Step } from './plan.ts';
import { endSilences, scopesOf, silence } from './silences.ts';

export interface Logins {
  /** Always logs in. */
  readonly again: LogIn;
  /** Logs in if the last shell has ended. */
  readonly reach: LogIn;
  /** Those of the named hosts that ssh reaches now. */
  reachable(): Promise<readonly Host[]>;
}

export interface Turn {
  readonly step: Step<Host>;
  readonly logins: Logins;
  readonly check: Turns['check'];
  readonly options: RebootOptions;
  readonly say: Say;
  report(change: (before: Progress) => Progress): void;
}

export async function takeTurn(turn: Turn): Promise<void> {
  const { step, logins, options, say, report, check } = turn;
  const name = step.host.hostname;
  let host = await logins.reach(step.host);
  const reason = (await statusOf(host)).drained?.[name];
  const staysDrained = rebootMarkOf(reason).code === 'foreign';
  const noteDrained = (isDown: boolean): void =>
    report((before) => ({ ...before, current: { name, staysDrained, isDown } }));
  if (step.hasRebooted) {
    noteDrained(false);
    say('has rebooted already');
  } else {
    // The first silence is a change, which the message after Ctrl-C must admit.
    report((before) => before);
    await silenceFor(turn, host, []);
    report((before) => ({ ...before, current: { name, staysDrained, isDown: false, isUnsure: true } }));
    const staying = await drain(turn, host, staysDrained, () => noteDrained(false));
    if (options.run !== undefined) {
      say(`running: ${options.run}`);
      await runCommand(host, options.run, say);
    }
    await check(host, { watchMs: 0 });
    const boot = await prepareReboot(turn, host, staying, staysDrained);
    noteDrained(true);
    await startReboot(host);
    host = await untilBooted(host, boot, logins.again, options.deadline);
    noteDrained(false);
    say('is back');
  }
  if (!staysDrained) {
    await check(host, { judge: faultsOfHosts, watchMs: 0 });
    await setDrain(host, null);
  }
  report(({ done, left }) => ({
    done: [...done, name],
    left: left.filter((each) => each !== step.host),
    current: null,
  }));
  say(`${staysDrained ? 'stays drained, as before' : 'takes work again'}; watching the cluster`);
  await check(host);
  await endSilences(host.shell);
  say('has rebooted, without new problems');
}

async function statusOf(host: Host): Promise<ClusterStatus> {
  const status = await statusOn(host);
  if (typeof status === 'string') throw new Error(status);
  return status;
}

async function silenceFor({ options }: Turn, host: Host, staying: readonly Work[]): Promise<ClusterStatus> {
  const status = await statusOf(host);
  await silence(host.shell, scopesOf(status, host.hostname, staying), silenceMs(options));
  return status;
}

/** Returns what cannot leave. It runs until the shutdown, which stops it in order and sends its last writes. */
async function drain(
  { options, say }: Turn,
  { shell, hostname }: Host,
  staysDrained: boolean,
  onAnswer: () => void,
): Promise<readonly Work[]> {
  say('draining');
  const words = [
    ...[hostname, '--json', '--keep-files', '--deadline', `${options.deadline}ms`],
    ...(staysDrained ? [] : ['--reason', rebootReason]),
    ...(options.keepVolumes ? ['--keep-volumes'] : []),
  ];
  const onLine = (line: string): void => {
    onAnswer();
    const text = drainProgress(line);
    if (text !== null) say(`  ${text}`);
  };
  const { output } = await shell.run(`stellwerk hosts drain ${words.map(quoted).join(' ')}`, { onLine });
  const { staying, obstacles } = drainResult(output, options.force);
  if (obstacles.length > 0) throw new Error(obstacles.join('\n'));
  return staying;
}

/** Changes only the record, and does not wait for instances. Null ends the drain. */
async function setDrain(host: Host, reason: string | null): Promise<void> {
  const words = reason === null ? ['undrain'] : ['drain', '--keep-volumes', '--keep-files', '--reason', reason];
  const { output } = await host.shell.run(`stellwerk hosts ${[...words, host.hostname].map(quoted).join(' ')} --deadline 1s`);
  if (((await statusOf(host)).drained?.[host.hostname] ?? null) !== reason) throw new Error(output.trim());
}

/** Returns the id of the boot that ends. */
async function prepareReboot(turn: Turn, host: Host, staying: readonly Work[], staysDrained: boolean): Promise<string> {
  const { step, options, say } = turn;
  const status = await silenceFor(turn, host, staying);
  const boot = await bootOf(host);
  if (!staysDrained) await setDrain(host, rebootingReason(boot));
  for (const work of staying) say(`${labelOf(work)} is down during the reboot: ${work.stays ?? 'it has not left'}`);
  if (status.nodes.length > 1 && losesMajority(status, host.hostname))
    say('the cluster has no leader during the reboot');
  if (step.isLocal) say(localNotice(host, staysDrained, options));
  say('rebooting');
  return boot;
}
