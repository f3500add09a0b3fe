// Runs in the guest: starts the host, checks what the last power cut has left, and works until the next one.
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { errorText } from '../../../../src/base/error-text.ts';
import type { Activity, Orders, Work } from '../events.ts';
import { deploy, query } from './apps.ts';
import { note, report } from './console.ts';
import { eventually, logs, startHost } from './host.ts';
import * as work from './work.ts';

const orders = JSON.parse(readFileSync(process.argv[2] ?? '', 'utf8')) as Orders;
/** Numbers of commits and versions increase across boots. */
let lastNumber = orders.boot * 100_000;
let lastCommit = 0;

async function createApps(): Promise<void> {
  await Promise.all([deploy('notes', 0), work.perform({ activity: 'deployment', version: 0 })]);
  await eventually('the table', () =>
    query('CREATE TABLE IF NOT EXISTS writes (id integer PRIMARY KEY, padding blob)'),
  );
}

async function check(all: readonly Work[], pending: readonly Work[]): Promise<void> {
  const versions = [...all, ...pending].flatMap((each) => (each.activity === 'deployment' ? each.version : []));
  for (const each of all) {
    if (each.activity === 'copy') await work.checkCopy(each);
    if (each.activity === 'deployment') await work.checkSite(versions);
  }
}

async function recover({ acknowledged, interrupted }: Orders): Promise<void> {
  await work.checkPool();
  await work.reportRows();
  await check(acknowledged, interrupted);
  note('the apps answer');
  await Promise.all(interrupted.map(work.perform));
  await check(interrupted, []);
  if (interrupted.some(({ activity }) => activity === 'restore')) await work.reportRows();
}

async function commitForever(): Promise<never> {
  for (;;) {
    const id = ++lastNumber;
    const insert = `SELECT coalesce(max(id), 0) FROM writes; INSERT INTO writes VALUES (${id}, randomblob(3000))`;
    const settings = `PRAGMA journal_mode = WAL; PRAGMA synchronous = ${orders.synchronous}`;
    const answer = await query(`${settings}; ${insert}`).catch(() => null);
    // A restore stops the database.
    if (answer === null) await sleep(500);
    else {
      report({ kind: 'commit', id, previous: Number(answer.at(-1)) });
      lastCommit = id;
    }
  }
}

/** Returns a commit that has begun after this call. */
async function laterCommit(): Promise<number> {
  const begun = lastNumber;
  while (lastCommit <= begun) await sleep(50);
  return lastCommit;
}

async function prepare(activity: Activity): Promise<Work> {
  if (activity === 'deployment') return { activity, version: ++lastNumber };
  const upTo = await laterCommit();
  if (activity === 'copy') return work.nextCopy();
  if (activity === 'restore')
    return { activity, upTo, snapshot: await work.takeSnapshot(), marker: await laterCommit() };
  if (!work.isPoolLarge()) return { activity: 'growth' };
  await work.occupyEnd();
  return { activity: 'shrinking' };
}

/** Growth and shrinking take turns, whichever of them is named. */
async function repeat(activity: Activity): Promise<never> {
  for (;;) await work.perform(await prepare(activity));
}

/** The agent takes most of the CPU time of a boot, and the tree starts the apps without it. */
function needsAgent({ boot, activities, interrupted }: Orders): boolean {
  const all = [...activities, ...interrupted.map(({ activity }) => activity)];
  return boot === 0 || all.includes('restore') || all.includes('deployment');
}

try {
  await startHost(needsAgent(orders));
  await (orders.boot === 0 ? createApps() : recover(orders));
  report({ kind: 'recovered' });
  await Promise.all([commitForever(), ...orders.activities.map(repeat)]);
} catch (error) {
  note(logs());
  report({ kind: 'failed', reason: errorText(error) });
}
