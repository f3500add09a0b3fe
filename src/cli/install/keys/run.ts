// `stellwerk keys replace HOST…`: takes all hosts through the steps of src/apps/setup/key-change.ts.

import { randomBytes, randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { type KeyChange, type KeyName, type Phase, phasesOf } from '../../../apps/setup/key-change.ts';
import { errorText } from '../../../base/error-text.ts';
import { parse } from '../../../base/schema.ts';
import { readTextFile } from '../../../base/text-file.ts';
import { timeText } from '../../../base/time-text.ts';
import { realTime } from '../../../client/clock.ts';
import { exits, PartlyDone, UsageError } from '../../../client/exits.ts';
import { passwordProblem } from '../../../features/backups/access.ts';
import { generateKey, privateKeyText } from '../../../ssh/private-key.ts';
import { canAsk, confirm } from '../../../terminal/ask.ts';
import type { KeyCalls, StepRequest, StepResult } from '../../host/keys/api.ts';
import { keyAnswers } from '../../host/keys/messages.ts';
import { newKey } from '../../host/setup/secrets.ts';
import { lookEveryMs } from '../health.ts';
import { exclusively } from '../installer.ts';
import { type Host, withHosts } from '../login.ts';
import { hostProblems, NothingChanged, refuseIfAny, versionProblems } from '../refusals.ts';
import { print, type Say } from '../report.ts';
import { jsonIn } from '../status.ts';
import type { TurnOptions } from '../turn-options.ts';
import { beginTurns, stopped, type Turns } from '../turns.ts';
import { firstStatus } from '../watch.ts';
import { closingLines, memberProblems, planChange, titles } from './plan.ts';

export interface ReplaceOptions extends TurnOptions {
  readonly only?: readonly KeyName[];
  readonly passwordFile?: string;
}

interface Member {
  readonly host: Host;
  /** The keys that it has. */
  readonly names: readonly KeyName[];
  /** As an earlier command has left it. */
  readonly change: KeyChange;
}

interface Run {
  readonly members: readonly Member[];
  readonly turns: Turns;
  readonly options: ReplaceOptions;
}

const wayOn = 'Run the same command to continue.';
const phaseTexts: Readonly<Record<Phase, string>> = {
  accept: 'accepts the new one',
  use: 'uses the new one',
  convert: 'has the converted records',
  drop: 'refuses the former one',
};

export function runReplace(targets: readonly string[], options: ReplaceOptions): Promise<number> {
  const password = options.passwordFile === undefined ? undefined : readPassword(options.passwordFile);
  return withHosts(targets, (hosts) => replace(hosts, options, password));
}

async function replace(hosts: readonly Host[], options: ReplaceOptions, password: string | undefined): Promise<number> {
  refuseIfAny([...hostProblems(hosts), ...versionProblems(hosts)]);
  refuseIfAny(memberProblems(hosts, await firstStatus(hosts)));
  const turns = await beginTurns({ what: 'change of keys', hosts, options, isUnfinished: false });
  const seen = await Promise.all(hosts.map(inspect));
  const { names, began, isContinued } = planChange(seen, options.only, Date.now());
  if (names.includes('backups') && password === undefined && !canAsk())
    throw new UsageError('no terminal can show the new password of the backups; name one with --password-file');
  if (password !== undefined && !names.includes('backups') && !isContinued)
    throw new UsageError('--password-file: this change does not include the password of the backups');
  const since = timeText(began);
  if (isContinued) print(`Continuing the change that began at ${since}.`);

  const owner = randomUUID();
  const results: StepResult[] = [];
  const replaced: KeyName[] = [];
  try {
    const members: Member[] = [];
    for (const { host, names: own } of seen)
      members.push({ host, names: own, change: await call(host, 'begin', { owner, began, names }) });
    // A host may have joined just before the change barred that.
    const [problem] = memberProblems(hosts, await firstStatus(hosts));
    if (problem !== undefined) throw new Error(problem);
    for (const name of names) {
      print(`Replacing ${titles[name]}.`);
      const earlier = members.find(({ change }) => change.keys[name] !== undefined)?.change.keys[name];
      const key = name === 'backups' ? (password ?? (await offerPassword())) : (earlier ?? newValue(name));
      if (key === null) continue;
      for (const phase of phasesOf(name))
        results.push(...(await takePhase({ members, turns, options }, { owner, name, phase, key })));
      replaced.push(name);
    }
    for (const host of hosts) await call(host, 'finish', { owner });
  } catch (error) {
    throw stopped(error, [wayOn]);
  }
  const lines = closingLines(replaced, results, seen);
  if (lines.length > 0) print(...lines);
  if (isContinued) print(`If an intruder may have read the hosts' files since ${since}, run the command once more.`);
  if (replaced.length < names.length)
    throw new (replaced.length > 0 ? PartlyDone : Error)('the backups keep their password');
  return results.some(({ retirement }) => retirement?.kept.length) ? exits.partly : exits.fine;
}

function readPassword(file: string): string {
  if (!existsSync(file)) throw new UsageError(`--password-file: there is no file ${file}`);
  const [password = ''] = readTextFile(file).split(/\r?\n/, 1);
  const problem = passwordProblem(password);
  if (problem !== null) throw new UsageError(`${file}: ${problem}`);
  return password;
}

async function inspect(host: Host): Promise<KeyCalls['inspect'][1] & { readonly host: Host; readonly target: string }> {
  const keys = await call(host, 'inspect', {}).catch((error: unknown) => {
    throw new NothingChanged([errorText(error)]);
  });
  return { ...keys, host, target: host.target };
}

/** Undefined: each host creates its own. */
function newValue(name: KeyName): string | undefined {
  if (name === 'cluster') return newKey();
  return name === 'secrets' || name === 'deploy' ? privateKeyText(generateKey()) : undefined;
}

/** Null: the user has declined. Without the password, nobody can read the backups after the loss of the hosts. */
function offerPassword(): Promise<string | null> {
  const password = randomBytes(24).toString('base64url');
  process.stderr.write(`The new password is:  ${password}\nIt is not shown again.\n`);
  return confirm('Have you stored it outside the cluster?').then(
    () => password,
    () => null,
  );
}

async function takePhase({ members, turns, options }: Run, request: StepRequest): Promise<readonly StepResult[]> {
  const { name, phase } = request;
  const results: StepResult[] = [];
  const take = async ({ host }: Member, say: Say): Promise<void> => {
    results.push(await takeStep(host, request, options.deadline, say));
    if (name === 'cluster' || name === 'tunnel') await turns.check(host);
    if (name !== 'backups') say(phaseTexts[phase]);
  };
  await turns.each(dueOf(members, request), take, name === 'cluster');
  return results;
}

/** Steps whose results the closing lines need are repeated. */
function dueOf(members: readonly Member[], { name, phase }: StepRequest): readonly Member[] {
  const having = members.filter(({ names }) => names.includes(name));
  if (name === 'backups') return having.slice(0, 1);
  return having.filter(({ change }) => phase === 'convert' || !change.done.includes(`${name} ${phase}`));
}

async function takeStep(host: Host, request: StepRequest, deadlineMs: number, say: Say): Promise<StepResult> {
  const startMs = realTime.nowMs();
  for (let tries = 1; ; tries++) {
    const result = await call(host, 'step', request);
    if (result.waitsFor === undefined) return result;
    if (realTime.nowMs() - startMs > deadlineMs) throw new Error(result.waitsFor);
    if (tries === 1) say(`waiting: ${result.waitsFor}`);
    await realTime.sleep(lookEveryMs);
  }
}

async function call<C extends keyof KeyCalls>(host: Host, name: C, request: KeyCalls[C][0]): Promise<KeyCalls[C][1]> {
  try {
    const output = await host.shell.must(exclusively(`stellwerk _keys ${name}`), { input: JSON.stringify(request) });
    return parse(keyAnswers[name], jsonIn(output)) as KeyCalls[C][1];
  } catch (error) {
    // The turn of a step names its host.
    throw name === 'step' ? error : new Error(`${host.hostname}: ${errorText(error)}`);
  }
}
