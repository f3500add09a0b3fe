import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import { packageRoot } from '../../../src/native/load.ts';
import { freePort } from '../../support/free-port.ts';
import { node } from '../../support/node.ts';
import { type Scratch, scratchFolder } from '../../support/scratch.ts';
import { story } from '../../support/story.ts';
import { patientNetwork } from '../../support/timing.ts';
import { until } from '../../support/until.ts';

/** Four real agents on loopback addresses. Nodes are removed and taken back by the command line. */

const program = join(packageRoot(), 'bin', 'stellwerk.js');
const secret = 'a-token-of-this-test';
const numbers = [1, 2, 3, 4];
const agents = new Map<number, ChildProcess>();
let scratch: Scratch;
let dir = '';
let port = 0;

interface Election {
  readonly is_leader: boolean;
  readonly leader: string | null;
  readonly known: number;
  readonly needed: number;
  readonly forgotten: boolean;
}

const hostOf = (number: number): string => `127.0.0.${number}`;
const idOf = (number: number): string => String(number).repeat(32);
const logOf = (number: number): string => readFileSync(join(dir, `${number}.log`), 'utf8');

async function get<T>(number: number, path: string): Promise<T> {
  const headers = { authorization: `Bearer ${secret}` };
  const reply = await fetch(`http://${hostOf(number)}:${port}${path}`, {
    headers,
    signal: AbortSignal.timeout(10_000),
  });
  if (!reply.ok) throw new Error(`${path}: ${reply.status}`);
  return (await reply.json()) as T;
}

const election = (number: number): Promise<Election> => get(number, '/v1/election');

const waiting = { retryErrors: true, intervalMs: 200, tell: () => numbers.map(logOf).join('\n--\n') };

function start(number: number, hostname = `node${number}`): void {
  const own = (name: string): string => join(dir, String(number), name);
  const words = [
    ...[program, 'agent', '--host', hostOf(number), '--port', String(port), '--hostname', hostname],
    ...['--machine-id', idOf(number), '--cluster-key-file', join(dir, 'key'), '--token-file', join(dir, 'tokens')],
    ...['--config-dir', join(dir, 'config'), '--carbon-dir', own('carbon'), '--storage-dir', own('storage')],
    ...['--log-dir', own('log'), '--lithos-master', own('master.yaml'), '--no-process-metrics'],
    ...['--network', patientNetwork],
    ...numbers.flatMap((other) => ['--join', `${hostOf(other)}:${port}`]),
  ];
  // Linux shares the CPU between sessions, and each daemon of the other tests has one. The agent still ends with the test.
  const command = ['--pdeathsig', 'KILL', process.execPath, ...node.slice(1), ...words];
  const child = spawn('setpriv', command, { stdio: ['ignore', 'ignore', 'pipe'], detached: true });
  child.stderr?.on('data', (chunk: Buffer) => writeFileSync(join(dir, `${number}.log`), chunk, { flag: 'a' }));
  agents.set(number, child);
}

async function kill(number: number): Promise<void> {
  const child = agents.get(number);
  if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
  const gone = once(child, 'exit');
  child.kill('SIGKILL');
  await gone;
}

async function forget(at: number, ...words: readonly string[]) {
  const to = ['--to', `${hostOf(at)}:${port}`, '--token-file', join(dir, 'tokens')];
  const child = spawn(process.execPath, [program, 'hosts', 'remove', ...to, ...words], {
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const text = { out: '', err: '' };
  child.stdout.on('data', (chunk: Buffer) => {
    text.out += chunk;
  });
  child.stderr.on('data', (chunk: Buffer) => {
    text.err += chunk;
  });
  const [code] = (await once(child, 'close')) as [number];
  return { code, ...text };
}

/** These nodes follow one leader among them and know only each other. */
const together = (group: readonly number[]) => async (): Promise<boolean> => {
  const views = await Promise.all(group.map(election));
  const [first] = views;
  const isOne = views.every(({ leader, known }) => leader === first?.leader && known === group.length);
  return isOne && group.some((number) => idOf(number) === first?.leader);
};

beforeAll(async () => {
  // An agent confirms a change only after fsync, which the large files of other tests delay on a disk.
  scratch = scratchFolder('forget-');
  dir = scratch.dir;
  mkdirSync(join(dir, 'config', 'scheduler', 'v1'), { recursive: true });
  writeFileSync(join(dir, 'config/scheduler/v1/main.lua'), 'return { scheduler = function() return "{}", "" end }\n');
  writeFileSync(join(dir, 'key'), `${'5a'.repeat(32)}\n`, { mode: 0o600 });
  writeFileSync(join(dir, 'tokens'), `admin admin ${secret}\n`, { mode: 0o600 });
  for (const number of numbers) writeFileSync(join(dir, `${number}.log`), '');
  port = await freePort();
  for (const number of numbers) start(number);
  await until(together(numbers), { what: 'four nodes have a leader', ...waiting });
});
afterAll(async () => {
  await Promise.all([...agents.keys()].map(kill));
  scratch.remove();
});

describe('stellwerk hosts remove', () => {
  const step = story();

  step('refuses a host that runs, one that does not exist, and the one that is asked', async () => {
    const running = await forget(1, 'node4');
    expect(running).toMatchObject({ code: 1, out: '' });
    expect(running.err).toMatch(/node4 is running.*\nNothing was changed.*--force/s);
    expect((await forget(1, 'node7')).err).toMatch(/there is no host node7; the others are: node2, node3, node4/);
    expect((await forget(1, 'node1')).err).toMatch(/node1 is the host that you ask/);
    expect((await election(1)).known).toBe(4);
  });

  step('removes a stopped node everywhere; on its return it is notified and excluded until readmitted', async () => {
    await kill(4);
    const removed = await forget(1, 'node4');
    expect(removed).toMatchObject({ code: 0, err: '' });
    expect(removed.out).toMatch(/^node4 is removed. The cluster has 3 hosts; a leader needs 2\./);
    await until(together([1, 2, 3]), { what: 'the others have a leader', ...waiting });
    const { nodes } = await get<{ nodes: { hostname: string }[] }>(2, '/v1/overview');
    expect(nodes.map(({ hostname }) => hostname)).toEqual(['node1', 'node2', 'node3']);

    start(4);
    await until(async () => (await election(4)).forgotten, { what: 'it knows of its removal', ...waiting });
    expect(logOf(4)).toMatch(/this host was removed from the cluster on .*stellwerk hosts remove --undo node4/);
    // The problem is due after ten seconds without a leader.
    const problems = async () => JSON.stringify((await get<{ problems: unknown }>(4, '/v1/overview')).problems);
    await until(async () => (await problems()).includes('node4 was removed from the cluster, so'), {
      what: 'it reports its removal',
      ...waiting,
    });
    expect(await election(4)).toMatchObject({ is_leader: false, leader: null });
    expect(await together([1, 2, 3])()).toBe(true);

    expect(await forget(2, '--undo', 'node4')).toMatchObject({ code: 0, err: '' });
    await until(together(numbers), { what: 'it belongs to the cluster again', ...waiting });
  });

  step('after the loss of two of four nodes, gives the others a leader again, if that is confirmed', async () => {
    await Promise.all([kill(3), kill(4)]);
    await until(async () => (await election(1)).leader === null && (await election(2)).leader === null, {
      what: 'nobody leads',
      ...waiting,
    });
    const refused = await forget(1, 'node4');
    expect(refused).toMatchObject({ code: 1, out: '' });
    expect(refused.err).toMatch(/only 2 of 4 hosts can be told .* 3 are needed.*two leaders.*--without-majority/s);
    expect(await forget(1, '--without-majority', 'node4')).toMatchObject({ code: 0, err: '' });
    await until(
      async () => {
        const views = await Promise.all([1, 2].map(election));
        return views.some(({ is_leader }) => is_leader) && views.every(({ needed }) => needed === 2);
      },
      { what: 'one of them leads', ...waiting },
    );
    expect(await forget(1, 'node3')).toMatchObject({ code: 0, err: '' });
    await until(together([1, 2]), { what: 'two nodes remain', ...waiting });
  });

  step('finds a lost node by its name, although a removed node had the same one', async () => {
    start(5, 'node3');
    await until(together([1, 2, 5]), { what: 'the replacement has joined', ...waiting });
    await kill(5);
    const isDead = async () =>
      (await get<{ nodes: { liveness: string }[] }>(1, '/v1/overview')).nodes.some((node) => node.liveness === 'dead');
    await until(isDead, { what: 'the replacement is dead', ...waiting });
    expect(await forget(1, 'node3')).toMatchObject({ code: 0, err: '' });
    await until(together([1, 2]), { what: 'two nodes remain', ...waiting });
  });

  step('with --force removes a running node, which stops leading and says so', async () => {
    const leading = (await election(1)).is_leader ? 1 : 2;
    const other = 3 - leading;
    const removed = await forget(other, '--force', `node${leading}`);
    expect(removed).toMatchObject({ code: 0, err: '' });
    await until(
      async () => {
        const { forgotten, is_leader: leads } = await election(leading);
        return forgotten && !leads;
      },
      { what: 'it no longer leads', ...waiting },
    );
    await until(async () => (await election(other)).is_leader, { what: 'the last one leads alone', ...waiting });
  });
});
