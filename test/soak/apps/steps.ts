// What the operator does in each step. A step throws if the product does not behave as the manual says.
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { recordPathOf } from '../../../src/lithos/volumes/record.ts';
import type { AppHost } from '../../support/cluster/app-host.ts';
import { type FaultKind, picked, type Step, type StepKind } from './draw.ts';
import { injectFault, whileOff } from './faults.ts';
import type { Operator } from './operator.ts';
import { app, otherName, volume } from './project.ts';

/** A person who must outlast every step. */
export const person = 'bob';

type Action = (operator: Operator, step: Step, host: AppHost) => Promise<unknown>;

const fault =
  (kind: FaultKind): Action =>
  (operator, { lastsMs }, host) =>
    injectFault(operator, kind, host, lastsMs);

const actions: Readonly<Record<StepKind, Action>> = {
  deploy: (operator) => operator.deploy({}),
  'rename process': (operator) => changeHolder(operator, false),
  'pass volume': (operator) => changeHolder(operator, true),
  rollback,
  restart: async (operator, { pick }) =>
    operator.run(['restart', pick < 0.5 ? app : `${app}/${(await operator.database()).name}`]),
  secret: (operator) => operator.run(['secret', app, 'TOKEN'], `token-${operator.nextNumber()}`),
  'kill agent': fault('kill agent'),
  'kill tree': fault('kill tree'),
  'power cut': fault('power cut'),
  partition: fault('partition'),
  'drop volume': (operator, step) => leaveVolume(operator, step, null),
  'rename volume': (operator, step) => leaveVolume(operator, step, 'renamed'),
  drain,
  move,
  'move back': moveBack,
  'hide volumes': hideVolumes,
  reinstall,
  'rename host': (operator, _, host) => host.rename(`web${host.number}-${operator.nextNumber()}`),
  'change key': changeKey,
};

export async function perform(operator: Operator, step: Step, host: AppHost): Promise<void> {
  // These need a state that the step itself then changes, so no fault interrupts them.
  if (step.kind === 'rename process' || step.kind === 'pass volume') {
    const hasSpare = step.kind === 'pass volume';
    if ((await operator.shape()).hasSpare !== hasSpare) await operator.deploy({ hasSpare });
  }
  const { fault: kind, delayMs, lastsMs } = step;
  operator.isDisturbed = kind !== null;
  const results = await Promise.allSettled([
    actions[step.kind](operator, step, host),
    // The action first reads the state of the app, which needs an agent.
    kind !== null && sleep(500 + delayMs).then(() => injectFault(operator, kind, host, lastsMs)),
  ]);
  operator.isDisturbed = false;
  for (const result of results) if (result.status === 'rejected') throw result.reason;
}

async function changeHolder(operator: Operator, hasSpare: boolean): Promise<void> {
  await operator.deploy({ database: otherName((await operator.shape()).database), hasSpare });
}

async function rollback(operator: Operator, { pick }: Step): Promise<void> {
  const { releases } = await operator.cluster.app(app);
  const usable = releases.filter(({ state, number }) => state === 'served' && !operator.withoutVolume.has(number));
  const release = picked(usable, pick);
  if (release !== undefined) await operator.run(['rollback', app, `r${release.number}`]);
}

/** Deploys a release without the database's volume, and takes it back. */
async function leaveVolume(operator: Operator, { lastsMs }: Step, name: string | null): Promise<void> {
  const before = (await operator.cluster.app(app)).release;
  operator.withoutVolume.add(Math.max(...(await operator.cluster.app(app)).releases.map(({ number }) => number)) + 1);
  // The new database refuses the writes, so the release may fail its watch.
  operator.isDisturbed = true;
  const { output } = await operator.deploy({ volume: name });
  operator.isDisturbed = false;
  if (!new RegExp(`^warning: .*\\b${volume}\\b`, 'm').test(output))
    throw new Error(`deploy did not warn of the unused volume:\n${output}`);
  await sleep(lastsMs);
  await operator.run(['rollback', app, `r${before}`]);
}

async function drain(operator: Operator, { pick, lastsMs }: Step, host: AppHost): Promise<void> {
  const stays = pick < 0.5 && host === (await operator.databaseHost());
  const { code, output } = await operator.attempt(['drain', host.name, ...(pick < 0.5 ? [] : ['--stop-rest'])]);
  if (code !== (stays ? 4 : 0)) throw new Error(`stellwerk drain ended with ${code}:\n${output}`);
  await sleep(lastsMs);
  await operator.run(['undrain', host.name]);
}

function volumeOn(host: AppHost): string {
  return host.path('data/volumes', app, volume);
}

/** Copies the folder and its record, as rsync -a --delete would. */
function copyVolume(from: string, to: string): void {
  mkdirSync(join(to, '..'), { recursive: true });
  rmSync(to, { recursive: true, force: true });
  execFileSync('cp', ['-a', from, to]);
  execFileSync('cp', ['-a', recordPathOf(from), recordPathOf(to)]);
}

async function move(operator: Operator, { pick }: Step): Promise<void> {
  const [{ name }, home] = [await operator.database(), await operator.databaseHost()];
  const others = operator.cluster.hosts.filter((host) => host !== home);
  const next = picked(others, pick) ?? home;
  await operator.run(['scale', app, `${name}=0`]);
  copyVolume(volumeOn(home), volumeOn(next));
  await operator.run(['move', `${app}/${name}`, next.name]);
  await operator.run(['scale', app, `${name}=1`]);
}

async function moveBack(operator: Operator, step: Step): Promise<void> {
  const formerHost = async (): Promise<AppHost | undefined> => {
    const home = await operator.databaseHost();
    return operator.cluster.hosts.find((host) => host !== home && existsSync(volumeOn(host)));
  };
  if ((await formerHost()) === undefined) await move(operator, step);
  const subject = `${app}/${(await operator.database()).name}`;
  const { code, output } = await operator.attempt(['move', subject, (await formerHost())?.name ?? '']);
  if (code !== 1) throw new Error(`the move to an outdated copy ended with ${code}:\n${output}`);
}

/** The host starts before the disk with the volumes is mounted. */
async function hideVolumes(operator: Operator, { lastsMs }: Step): Promise<void> {
  const host = await operator.databaseHost();
  const [mountPoint, disk] = [host.path('data/volumes'), host.path('data/disk')];
  await whileOff(operator, host, () => {
    renameSync(mountPoint, disk);
    mkdirSync(mountPoint);
  });
  await sleep(lastsMs);
  await operator.awaitProblem('volume-lost');
  // A mount hides whatever was written below the mount point.
  renameSync(mountPoint, host.path(`data/hidden-${operator.nextNumber()}`));
  renameSync(disk, mountPoint);
}

/** If the host has the database, the operator rescues the volume from the old disk and brings it back later. */
async function reinstall(operator: Operator, { lastsMs }: Step, host: AppHost): Promise<void> {
  const { cluster } = operator;
  const [{ name }, home] = [await operator.database(), await operator.databaseHost()];
  const rescued = join(cluster.dir, 'rescued', volume);
  await whileOff(operator, host, async () => {
    if (host === home) copyVolume(volumeOn(host), rescued);
    await operator.run(['forget', await host.reinstall()]);
  });
  if (host !== home) return;
  await sleep(lastsMs);
  await operator.awaitProblem('volume-lost');
  copyVolume(rescued, volumeOn(host));
  await operator.run(['move', `${app}/${name}`, host.name]);
}

/** The three steps of docs/operations.md. */
async function changeKey(operator: Operator): Promise<void> {
  const { cluster } = operator;
  const [old, next] = [cluster.clusterKey, randomBytes(32).toString('hex')];
  for (const keys of [[old, next], [next, old], [next]]) {
    for (const host of cluster.hosts) {
      writeFileSync(host.path('config/cluster.key'), `${keys.join('\n')}\n`);
      await host.kill('agent', 'SIGTERM');
      await host.start('agent');
    }
  }
  cluster.clusterKey = next;
  await cluster.leader();
  const people = await operator.run(['allow']);
  const secrets = await operator.run(['secret', app]);
  if (!people.stdout.includes(person) || !secrets.stdout.includes('PGPASSWORD'))
    throw new Error(`records are gone after the change of the key:\n${people.output}${secrets.output}`);
}
