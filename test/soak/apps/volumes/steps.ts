// What happens to the volumes. The judge compares the lost writes with what the commands have reported.
import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { formatBytes } from '../../../../src/base/quantities.ts';
import { flipBit, numberedLines } from '../../../support/flip-bit.ts';
import { followAdvice } from '../advice.ts';
import { query } from '../client.ts';
import type { Step, VolumeKind } from '../draw.ts';
import { switchOff } from '../faults.ts';
import { apps, type DatabaseApp, databaseApps, leasedApp } from '../history.ts';
import { type SoakHost, volumesFolder } from '../host.ts';
import type { Action, Operator } from '../operator.ts';
import { dataUpToIn } from '../status.ts';
import { copied } from './copies.ts';
import { cloneHolder, resetHolder } from './provider.ts';

const execute = promisify(execFile);
/** The folders of the ledger's volumes, and their records. */
const ledgerFiles = ['data', '.data.volume', 'log', '.log.volume'];

async function moveTo(operator: Operator, app: DatabaseApp, to: SoakHost): Promise<void> {
  await operator.run(`volumes move ${(await operator.database(app)).subject} ${to.name}`);
  const { home } = await operator.database(app);
  if (home !== to) throw new Error(`the volume is on ${home.name} after a move to ${to.name}`);
}

async function move(operator: Operator, { database: app, pick }: Step): Promise<string> {
  const { home, copies } = await operator.database(app);
  const to = operator.other(home, pick);
  await moveTo(operator, app, to);
  return `${app} from ${home.label} to ${to.label}, which had ${copies.some(({ host }) => host === to.name) ? 'the' : 'no'} copy`;
}

/** The id of a new snapshot, or a time shortly after one. */
async function newMoment(operator: Operator, { database: app, pick }: Step): Promise<string> {
  if (pick < 0.5) {
    const output = await operator.run(`volumes snapshot ${app}`);
    return /\d{8}T\d{6}-\w+/.exec(output)?.[0] ?? Promise.reject(new Error(`no snapshot is named: ${output}`));
  }
  await copied(operator, app);
  const atMs = Math.ceil(Date.now() / 1000) * 1000;
  await sleep(atMs + 1_000 - Date.now());
  return new Date(atMs).toISOString().replace('.000', '');
}

async function hasRow(operator: Operator, app: DatabaseApp, id: number | null): Promise<boolean> {
  return (await operator.until('the rows', () => query(operator.nextHost(), app, 'all'))).includes(`${id}`);
}

async function restore(operator: Operator, step: Step): Promise<string> {
  const [app, fromMs] = [step.database, operator.nowMs()];
  const moment = await newMoment(operator, step);
  const later = await operator.nextWrite(app);
  const loss = { app, fromMs, toMs: Infinity };
  operator.history.losses.push(loss);
  const output = await operator.run(`volumes restore ${app} --at ${moment} --yes`).finally(() => {
    loss.toMs = operator.nowMs();
  });
  if (output.includes('may not show one moment')) throw new Error(`the restore has mixed snapshots: ${output}`);
  if (await hasRow(operator, app, later))
    throw new Error(`write ${later} is newer than the snapshot, but is still there`);
  return `${app} to ${moment}`;
}

/** Continues the database with its copy if the lost host has it. */
async function continueWithout(operator: Operator, lost: SoakHost, app: DatabaseApp): Promise<void> {
  const isWaiting = (text: string): boolean => text.includes('which is lost') && !text.includes('automatically');
  const { subject } = await operator.database(app);
  const next = await operator.until(`the loss of ${app}/data`, async () => {
    const { storage = [], warnings } = await operator.app(app);
    if (storage.some(({ name, host }) => name === 'data' && host !== lost.name)) return 'nothing';
    // A leader that follows the lost host needs a moment to learn of the copies.
    return warnings.some(isWaiting) && warnings.some((text) => text.includes(`move ${app}`)) && 'move';
  });
  if (next === 'nothing') return;
  const output = await operator.run(`volumes move ${subject} --host-is-off`);
  if (dataUpToIn(output) === null) throw new Error(`move reports no time: ${output}`);
}

/** Gives the host a new disk, and lets it join again. `meanwhile` runs while it is off. */
async function replace(operator: Operator, host: SoakHost, meanwhile: () => Promise<unknown>): Promise<void> {
  const switchOn = await switchOff(operator, host);
  try {
    await operator.until(`the death of ${host.name}`, async () => {
      const { leader, nodes = [] } = await operator.status();
      return (
        leader !== host.name && leader && nodes.some((each) => each.hostname === host.name && each.liveness === 'dead')
      );
    });
    await meanwhile();
    await operator.run(`hosts remove ${host.name}`);
    await host.install(operator.setting.packageFile);
    await host.setUp(operator.nextHost());
  } finally {
    await switchOn();
  }
}

async function destroy(operator: Operator, { pick }: Step, host: SoakHost): Promise<string> {
  // The step begins just after a transfer. The pause lets it strike at any moment up to the next one.
  await sleep(pick * 10_000);
  await replace(operator, host, async () => {
    for (const app of databaseApps) await continueWithout(operator, host, app);
  });
  return host.label;
}

async function shutdown(operator: Operator, { database, pick }: Step): Promise<string> {
  const { home } = await operator.database(database);
  await sleep(pick * 8_000);
  operator.isLossless = true;
  const end = operator.begin('power cut', home);
  await home.shutDown();
  try {
    for (const app of databaseApps) await continueWithout(operator, home, app);
  } finally {
    await home.switchOn().finally(end);
  }
  return home.label;
}

/** Damages a file of the copy, and moves the volume there. */
async function flip(operator: Operator, { database: app, pick }: Step): Promise<string> {
  const [file, word] = [join(volumesFolder, app, 'data/lines'), `line-${Date.now()}`];
  writeFileSync((await operator.database(app)).home.path(file), numberedLines(word));
  const to = await copied(operator, app);
  await to.must(`sync -f ${volumesFolder}`);
  flipBit(to.mountPoint, `${word}-${1000 + Math.floor(pick * 4000)}`);
  await moveTo(operator, app, to);
  if (readFileSync(to.path(file), 'utf8') !== numberedLines(word)) throw new Error(`${file} has changed`);
  return `in the copy of ${app} on ${to.label}`;
}

/** Fills the pool from one volume, long enough for snapshots and copies to get the file. Writes may fail meanwhile. */
async function fill(operator: Operator, { database: app }: Step): Promise<string> {
  const { home } = await operator.database(app);
  const file = join(volumesFolder, app, 'data/filler');
  // Reserving most of the pool takes no time, while writing it would.
  const ballast = join(volumesFolder, '.ballast');
  await home.run(`fallocate --length $(($(df --output=avail -k ${volumesFolder} | tail -n 1) - 500000))K ${ballast}`);
  await home.run(`dd if=/dev/zero of=${file} bs=1M count=2100 conv=fsync`);
  const { size } = statSync(home.path(file));
  await sleep(20_000);
  await home.must(`rm -f ${file} ${ballast}`);
  return `${formatBytes(size)} in ${app} on ${home.label}`;
}

/** Copies the folders and their records, as rsync -a would. */
async function copyLedger(from: string, to: string): Promise<void> {
  mkdirSync(to, { recursive: true });
  await execute('cp', ['-a', ...ledgerFiles.map((name) => join(from, name)), to]);
}

function ledgerOn(host: SoakHost): string {
  return host.path(volumesFolder, 'ledger');
}

/** A folder that was copied by hand has no snapshots. A further move makes it a part of a pool again. */
async function useFolder(operator: Operator, host: SoakHost, then: string | null, pick: number): Promise<void> {
  await operator.run(`volumes move ${(await operator.database()).subject} ${host.name}`);
  if (then !== null) await operator.run(then);
  await moveTo(operator, 'ledger', operator.other(host, pick));
}

async function moveByHand(operator: Operator, { pick }: Step): Promise<string> {
  const { name, home } = await operator.database();
  const next = operator.other(home, pick);
  await operator.run(`scale ledger ${name}=0`);
  await copyLedger(ledgerOn(home), ledgerOn(next));
  await useFolder(operator, next, `scale ledger ${name}=auto`, pick);
  return `from ${home.label} to ${next.label}`;
}

/** A folder that the database has outrun must not become the volume: `move` refuses, or sends the present data. */
async function moveBack(operator: Operator, { pick, lastsMs }: Step): Promise<string> {
  const { name, subject, home } = await operator.database();
  const other = operator.other(home, pick);
  const scale = (count: string) => operator.run(`scale ledger ${name}=${count}`);
  operator.isLossless = true;
  await scale('0');
  await copyLedger(ledgerOn(home), ledgerOn(other));
  await scale('auto');
  const later = await operator.nextWrite('ledger');
  // Without a running program, only the records show that the folder is outdated.
  const isStopped = lastsMs % 2 === 1;
  if (isStopped) await scale('0');
  const { code, output } = await operator.attempt(`volumes move ${subject} ${other.name}`);
  const isRefused = code === 1 && output.includes('is outdated');
  if (isRefused) for (const each of ledgerFiles) rmSync(join(ledgerOn(other), each), { recursive: true });
  if (isStopped) await scale('auto');
  if (code !== 0 && !isRefused) throw new Error(`the move to an outdated folder ended with ${code}:\n${output}`);
  const now = (await operator.database()).home;
  if (now !== (isRefused ? home : other)) throw new Error(`the volume is on ${now.name} after this move:\n${output}`);
  if (!(await hasRow(operator, 'ledger', later)))
    throw new Error(`the outdated folder has become the volume, which lacks write ${later}:\n${output}`);
  return `${isStopped ? 'stopped' : 'running'}, ${isRefused ? 'refused' : 'the data was sent instead'}`;
}

/** The host starts before the disk with the volumes is there. */
async function hideVolumes(operator: Operator, { lastsMs }: Step): Promise<string> {
  const { home } = await operator.database();
  const switchOn = await switchOff(operator, home);
  renameSync(home.poolFile, `${home.poolFile}.away`);
  // For a missing file, mount(8) would take the loop device of another host whose file has the same path.
  writeFileSync(home.poolFile, Buffer.alloc(2 ** 20));
  try {
    await switchOn();
    await sleep(lastsMs / 2);
    await operator.awaitProblem('volume-lost');
  } finally {
    renameSync(`${home.poolFile}.away`, home.poolFile);
    await followAdvice(operator, ({ command }) => command === 'stellwerk pool mount');
    await home.must('stellwerk pool mount');
  }
  return home.label;
}

/** If the host has the ledger, the operator rescues its volumes from the old disk and brings them back later. */
async function reinstall(operator: Operator, { pick }: Step, host: SoakHost): Promise<string> {
  const isHome = host === (await operator.database()).home;
  const [disk, rescued] = [join(operator.setting.dir, 'old-disk'), join(operator.setting.dir, 'rescued')];
  await replace(operator, host, async () => {
    await continueWithout(operator, host, leasedApp);
    if (!isHome) return;
    const script = 'mkdir -p "$2"; rm -rf "$3"; mount -o loop "$1" "$2" && cp -a "$2/ledger" "$3"';
    await execute('unshare', ['--mount', 'sh', '-c', script, 'sh', host.poolFile, disk, rescued]);
  });
  if (!isHome) return host.label;
  await operator.awaitProblem('volume-lost');
  await copyLedger(rescued, ledgerOn(host));
  await useFolder(operator, host, null, pick);
  return `${host.label}, with the rescued volumes`;
}

const databases = ['ledger/db', leasedApp];

export const volumeActions: Readonly<Record<VolumeKind, Action>> = {
  move: { mayStop: databases, run: move },
  restore: { mayStop: databases, run: restore },
  shutdown: { mayStop: databases, run: shutdown },
  // The search for the bit also stalls the client.
  'flip bit': { mayStop: databases, mayFail: apps, run: flip },
  'fill pool': { mayStop: databases, mayFail: databaseApps, run: fill },
  'destroy holder': {
    run: async (operator, step) => destroy(operator, step, (await operator.database(step.database)).home),
  },
  'destroy copy': { run: async (operator, step) => destroy(operator, step, await copied(operator, step.database, 0)) },
  'move by hand': { mayStop: ['ledger/db'], run: moveByHand },
  'move back': { mayStop: ['ledger/db'], run: moveBack },
  'hide volumes': { run: hideVolumes },
  reinstall: { mayStop: ['ledger/db'], run: reinstall },
  // The pool is frozen while its image is taken.
  'reset holder': { mayStop: databases, mayFail: databaseApps, run: resetHolder },
  'clone holder': { mayFail: databaseApps, run: cloneHolder },
};
