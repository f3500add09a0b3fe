// What the operator does in each step. A step throws if the product does not behave as the manual says.

import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { followAdvice } from './advice.ts';
import { type FaultKind, isFault, picked, type Step, type StepKind } from './draw.ts';
import { injectFault, type Mend } from './faults.ts';
import type { SoakHost } from './host.ts';
import type { Action, Operator } from './operator.ts';
import { siteActions } from './sites/steps.ts';
import { otherName, volume, writeSite } from './stack.ts';
import { removePerson, suspendJob } from './team-steps.ts';
import { volumeActions } from './volumes/steps.ts';

/** A person who must outlast every step. */
export const person = 'bob';

/** While the database has another name or another volume, running instances cannot use it. */
const ofDatabase = { mayStop: ['ledger/'], mayFail: ['ledger'] } as const;

export const actions: Readonly<Record<Exclude<StepKind, FaultKind>, Action>> = {
  deploy: { mayStop: ['ledger/web'], run: async (operator) => void (await operator.deploy({})) },
  'rename process': { ...ofDatabase, run: (operator) => changeHolder(operator, false) },
  'pass volume': { ...ofDatabase, run: (operator) => changeHolder(operator, true) },
  rollback: { ...ofDatabase, run: rollback },
  restart: {
    mayStop: ['ledger/'],
    run: async (operator, { pick }) =>
      void (await operator.run(`restart ${pick < 0.5 ? 'ledger' : (await operator.database()).subject}`)),
  },
  secret: {
    mayStop: ['ledger/web'],
    run: async (operator) => void (await operator.run('secrets set ledger TOKEN', `token-${operator.nextNumber()}`)),
  },
  promote: { mayStop: ['site'], run: promote },
  'drop volume': { ...ofDatabase, run: (operator, step) => leaveVolume(operator, step, null) },
  'rename volume': { ...ofDatabase, run: (operator, step) => leaveVolume(operator, step, 'renamed') },
  drain: { mayStop: [''], run: drain },
  'rename host': { run: renameHost },
  'change key': { run: changeKey },
  'remove person': { run: removePerson },
  'suspend job': { run: suspendJob },
  ...volumeActions,
  ...siteActions,
};

/** `second` is the host of `step.fault`. Returns what the step has observed. */
export async function perform(operator: Operator, step: Step, host: SoakHost, second: SoakHost): Promise<unknown> {
  const { kind, fault, delayMs, lastsMs, pick } = step;
  // These need a state that the step itself then changes, so no fault interrupts them.
  if (kind === 'rename process' || kind === 'pass volume') {
    const hasSpare = kind === 'pass volume';
    if ((await operator.shape()).hasSpare !== hasSpare) await operator.deploy({ hasSpare });
  }
  if (kind === 'rollback' && (await formerReleases(operator)).length === 0) await operator.deploy({});
  const mends: Mend[] = [];

  async function strike(): Promise<void> {
    try {
      if (isFault(kind)) mends.push(await injectFault(operator, kind, host, pick));
      if (fault !== null) {
        await sleep(500 + delayMs);
        mends.push(await injectFault(operator, fault, second, pick));
      }
      await sleep(lastsMs);
      if (step.followsAdvice) mends.push(...(await followAdvice(operator)));
    } finally {
      for (const mend of mends.reverse()) await mend();
    }
  }

  operator.isDisturbed = fault !== null;
  operator.doomed = [...(isFault(kind) ? [host] : []), ...(fault === null ? [] : [second])];
  const results = await Promise.allSettled([
    !isFault(kind) && actions[kind].run(operator, step, host),
    operator.doomed.length > 0 && strike(),
  ]);
  operator.isDisturbed = false;
  operator.doomed = [];
  for (const result of results) if (result.status === 'rejected') throw result.reason;
  return results[0].status === 'fulfilled' && results[0].value;
}

async function changeHolder(operator: Operator, hasSpare: boolean): Promise<void> {
  await operator.deploy({ database: otherName((await operator.shape()).database), hasSpare });
}

async function rollback(operator: Operator, { pick }: Step): Promise<void> {
  const release = picked(await formerReleases(operator), pick);
  if (release === undefined) throw new Error('the ledger has no former release');
  await operator.run(`rollback ledger r${release}`);
}

async function formerReleases(operator: Operator): Promise<readonly number[]> {
  const { releases } = await operator.app('ledger');
  return releases.flatMap(({ state, number }) =>
    state === 'served' && !operator.withoutVolume.has(number) ? number : [],
  );
}

async function promote(operator: Operator): Promise<void> {
  writeSite(operator.projects, operator.nextNumber());
  await operator.runIn('site', 'deploy --stage staging');
  await operator.runIn('site', 'releases promote staging');
}

/** Deploys a release without the database's volume, and takes it back. */
async function leaveVolume(operator: Operator, { lastsMs }: Step, name: string | null): Promise<void> {
  const { release, releases } = await operator.app('ledger');
  operator.withoutVolume.add(Math.max(...releases.map(({ number }) => number)) + 1);
  // The new database refuses the writes, so the release may fail its watch.
  operator.isDisturbed = true;
  const output = await operator.deploy({ volume: name }, '--yes');
  operator.isDisturbed = false;
  await sleep(lastsMs / 2);
  await operator.run(`rollback ledger r${release} --yes`);
  // A restore of the app would include it.
  if (name !== null) await operator.run(`volumes remove ledger/${name} --yes`);
  if (!new RegExp(`^warning: .*\\b${volume}\\b`, 'm').test(output))
    throw new Error(`deploy did not warn of the unused volume:\n${output}`);
}

async function drain(operator: Operator, { pick, lastsMs }: Step, host: SoakHost): Promise<string> {
  const options = picked(['', '--keep-volumes', '--keep-volumes --stop-rest'], pick);
  const homes = [(await operator.database('ledger')).home, (await operator.database('notes')).home];
  const stays = options === '--keep-volumes' && homes.includes(host);
  const { code, output } = await operator.attempt(`hosts drain ${host.name} ${options}`);
  await sleep(lastsMs / 2);
  await operator.run(`hosts undrain ${host.name}`);
  operator.history.undrains.push({ host: host.label, atMs: operator.nowMs() });
  if (code !== (stays ? 4 : 0)) throw new Error(`stellwerk hosts drain ended with ${code}:\n${output}`);
  return `${host.label} ${options}`;
}

async function restartAgent(operator: Operator, host: SoakHost, change: () => unknown): Promise<void> {
  const end = operator.begin('stop agent', host);
  await change();
  await host.must('systemctl restart stellwerk-agent').finally(end);
}

async function renameHost(operator: Operator, _: Step, host: SoakHost): Promise<string> {
  host.name = `${host.label}-${operator.nextNumber()}`;
  await restartAgent(operator, host, () =>
    host.must(`hostname ${host.name}; echo ${host.ip} ${host.name} >> /etc/hosts`),
  );
  return host.name;
}

/** The three steps of docs/reference/operations.md. */
async function changeKey(operator: Operator): Promise<void> {
  const file = 'etc/verwalter/cluster.key';
  const [old, next] = [readFileSync(operator.nextHost().path(file), 'utf8').trim(), randomBytes(32).toString('hex')];
  for (const keys of [[old, next], [next, old], [next]])
    for (const host of operator.hosts)
      await restartAgent(operator, host, () => writeFileSync(host.path(file), `${keys.join('\n')}\n`));
  await operator.leader();
  const [people, secrets] = [await operator.run('users'), await operator.run('secrets list ledger')];
  if (!people.includes(person) || !secrets.includes('TOKEN'))
    throw new Error(`records are gone after the change of the key:\n${people}${secrets}`);
}
