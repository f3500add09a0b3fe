// A PostgreSQL with the default settings on three hosts, under 30 faults. See docs/internals/soak-tests.md.
import { spawn } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { ensureText } from '../../src/apps/setup/files.ts';
import { packageRoot } from '../../src/native/load.ts';
import type { AppHost } from '../support/cluster/app-host.ts';
import { missingPrograms, skipped } from '../support/skipped.ts';
import { nssWrapper } from '../support/stack-images.ts';
import { ledgerObstacle } from '../system/storage/durable-ledger.ts';
import { Client, type ClientKind, clientKinds } from './failover-clients.ts';
import { FaultyLedger, selectStartMs } from './failover-hosts.ts';
import { type Outcome, type PlannedFault, planFaults, tableOf } from './failover-plan.ts';

const obstacle =
  ledgerObstacle() ??
  missingPrograms('nft', 'mke2fs') ??
  (nssWrapper() === null ? 'nss_wrapper is missing (apt-get install libnss-wrapper)' : null);

const seed = Number(process.env.STELLWERK_FAULT_SEED ?? 1);
const loadMs = 1000 * Number(process.env.STELLWERK_LOAD_SECONDS ?? 600);
const faults = planFaults(seed);
const staleLimitMs = 30_000;
/** A server that has not answered for this time has stopped. */
const silenceMs = 5_000;

describe.skipIf(skipped(obstacle === null, 'failover faults', obstacle ?? ''))('failover', { timeout: 900_000 }, () => {
  let hosts: FaultyLedger;
  const outcomes: Outcome[] = [];
  const readers: Client[] = [];
  const stopReaders = () => Promise.all(readers.splice(0).map((reader) => reader.stop()));

  beforeAll(async () => {
    hosts = new FaultyLedger();
    await hosts.start(faults.filter(({ during }) => during === 'db upgrade').length);
  }, 600_000);

  // A failed fault must not decide the next one.
  afterEach(async () => {
    await hosts.mend();
    await stopReaders();
  });

  afterAll(async () => {
    if (outcomes.length > 0) {
      const text = `Seed ${seed}\n\n${tableOf(outcomes)}`;
      ensureText(join(packageRoot(), 'test-results/failover-faults.md'), text);
      process.stdout.write(`\n${text}`);
    }
    await hosts?.stop();
  });

  /** Returns the time from the cut to the last answer of the old server to the readers. */
  async function staleMsAfter(cutMs: number): Promise<number> {
    const old = readers[0]?.answers[0]?.text;
    const lastMs = () =>
      Math.max(...readers.map(({ answers }) => answers.findLast(({ text }) => text === old)?.atMs ?? 0));
    while (Date.now() - lastMs() < silenceMs && lastMs() - cutMs <= staleLimitMs) await sleep(250);
    return Math.max(0, lastMs() - cutMs);
  }

  async function suffer(fault: PlannedFault): Promise<void> {
    const { ledger, cluster } = hosts;
    if (fault.leads) await hosts.makeLeader(fault.victim);
    const roles = await hosts.settled();
    const victim = roles[fault.victim];
    const others = hosts.othersThan(victim);
    const witness = others[0] as AppHost;
    const wasLeader = victim === (await cluster.leader());
    if (fault.victim === 'holder' && ['cut off', 'deaf', 'mute'].includes(fault.harm)) {
      readers.push(...clientKinds.map((kind) => new Client(victim, kind, () => selectStartMs)));
      await cluster.until('the readers', () => readers.every(({ answers }) => answers.length > 0));
    }

    const beganMs = Date.now();
    const ended = fault.during && (await hosts.begin(fault.during, roles.holder));
    // The steps of an operation are short.
    await sleep(fault.during ? fault.delayMs / 10 : fault.delayMs);
    if (fault.after) await ledger.sql('CREATE TABLE bulk AS SELECT n, md5(n::text) FROM generate_series(1, 400000) n');
    const cutMs = Date.now();
    await hosts.harm(fault.harm, victim, roles);
    await hosts.resumed(others);

    // A restore may replace the data at any time until its end.
    if (fault.during !== 'db restore') expect(await ledger.missing(witness)).toEqual([]);
    const successor = fault.victim === 'holder' ? roles.receiver : roles.holder;
    if (!fault.during) await expect.poll(async () => (await ledger.volume(witness)).host).toBe(successor.name);
    const staleMs = readers.length > 0 ? await staleMsAfter(cutMs) : null;
    await hosts.mend();
    if (ended) {
      process.stdout.write(`${fault.name}\n${await ended()}\n`);
      await hosts.resumed(others);
    }
    const pauseOf = (kind: ClientKind): number => {
      const writers = hosts.writers.filter((each) => each.kind === kind && each.host !== victim);
      return Math.max(...writers.map((writer) => writer.longestPauseMs(fault.during ? beganMs : cutMs)));
    };
    outcomes.push({ fault, wasLeader, poolMs: pauseOf('pool'), freshMs: pauseOf('fresh'), staleMs });

    await hosts.settled();
    expect(await ledger.missing()).toEqual([]);
    expect(staleMs ?? 0).toBeLessThanOrEqual(staleLimitMs);
    if (fault.victim === 'holder' && fault.harm === 'off') await ledger.checkFiles();
    if (fault.after) expect(await ledger.sql('SELECT count(*) FROM bulk; DROP TABLE bulk')).toBe('400000');
  }

  /** Asserts that the same server on the same host runs afterwards. */
  async function undisturbedBy(work: () => Promise<void>): Promise<void> {
    const look = async () => [(await hosts.settled()).holder.name, await hosts.ledger.sql(selectStartMs)];
    const before = await look();
    const beganMs = Date.now();
    await work();
    expect(await look()).toEqual(before);
    expect(await hosts.ledger.missing()).toEqual([]);
    const pauseMs = Math.max(...hosts.writers.map((writer) => writer.longestPauseMs(beganMs)));
    process.stdout.write(`${expect.getState().currentTestName}: the longest pause was ${pauseMs} ms\n`);
  }

  it('has disks that lose an unsynced file with the power', async () => {
    const roles = await hosts.settled();
    const third = hosts.othersThan(roles.holder).find((host) => host !== roles.receiver) as AppHost;
    const textOf = (name: string) => (existsSync(third.path(name)) ? readFileSync(third.path(name), 'utf8') : '');
    writeFileSync(third.path('synced'), 'written', { flush: true });
    writeFileSync(third.path('unsynced'), 'written');
    await hosts.harm('off', third, roles);
    expect([textOf('synced'), textOf('unsynced')]).toEqual(['written', '']);
  });

  for (const fault of faults) it(fault.name, () => suffer(fault));

  it('keeps its server through restarts of all agents', () =>
    undisturbedBy(async () => {
      for (const host of hosts.cluster.hosts) {
        await host.restartAgent();
        await hosts.settled();
      }
    }));

  it('keeps its server at a load of 30', { timeout: loadMs + 600_000 }, () =>
    undisturbedBy(async () => {
      // Linux shares the CPU between sessions, so each loop gets its own. The alarm ends it even if the test is killed.
      const words = ['-e', `alarm ${Math.ceil(loadMs / 1000)}; 1 while 1`];
      const loops = Array.from({ length: 30 }, () => spawn('perl', words, { detached: true, stdio: 'ignore' }));
      await Promise.all(loops.map((loop) => new Promise((resolve) => loop.once('close', resolve))));
    }),
  );
});
