import { execFileSync, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import { stringify } from 'yaml';
import type { EventsAnswer } from '../../../src/agent/events/api.ts';
import { ensureText } from '../../../src/apps/setup/files.ts';
import { damageOn } from '../../../src/apps/storage/model/damage-view.ts';
import { mountPool, poolFileOf } from '../../../src/apps/storage/pool/pool.ts';
import { bootClockMs } from '../../../src/lithos/tree/leases.ts';
import { postgresVersion, writeImage } from '../../soak/apps/project.ts';
import type { AppHost } from '../../support/cluster/app-host.ts';
import { DeployCluster, tunnelObstacle } from '../../support/cluster/deploy-cluster.ts';
import { stellwerk } from '../../support/cluster/host.ts';
import { poolsObstacle } from '../../support/cluster/pool.ts';
import { flipBit, numberedLines } from '../../support/flip-bit.ts';
import { succeed } from '../../support/running.ts';
import { skipped } from '../../support/skipped.ts';
import { story } from '../../support/story.ts';
import { patiently, rarely } from '../deploy/deployed-shop.ts';
import { whileWriting } from './while-writing.ts';

const version = postgresVersion();
const reason = tunnelObstacle() ?? poolsObstacle() ?? (version === null ? 'needs the package postgresql' : null);

describe.skipIf(skipped(reason === null, 'copies of volumes', reason ?? ''))(
  'PostgreSQL on hosts with pools and a tunnel',
  { timeout: 300_000 },
  () => {
    let cluster: DeployCluster;
    /** When each write was acknowledged. */
    const acknowledged = new Map<number, number>();
    let count = 0;

    async function run(line: string, code = 0) {
      const ended = await cluster.run(line.split(' '), {
        cwd: join(cluster.home, 'ledger'),
        to: [cluster.host('web3').addr],
      });
      expect(ended.code, ended.output).toBe(code);
      return ended.output;
    }
    async function hosts(line: string, code: number) {
      const ended = await cluster.run(['hosts', ...line.split(' '), '--to', cluster.host('web3').addr], { to: [] });
      expect(ended.code, ended.output).toBe(code);
      return ended.output;
    }
    function deploy(more: object = {}) {
      const common = {
        files: [],
        update: { watch: '0s', drain: '1s' },
        environ: { PGPASSWORD: 'test', DATABASE: 'DB', FOLDER: '/data' },
      };
      const processes = {
        web: { ...common, config: '/config/web.yaml', port: 8080, memory: '64Mi', instances: 3 },
        db: {
          ...common,
          config: '/config/database.yaml',
          port: 5432,
          memory: '256Mi',
          'stop-signal': 'SIGINT',
          volumes: { '/data': 'data' },
        },
      };
      const jobs = { tidy: { run: ['/bin/busybox', 'sleep', '600'], at: '@yearly', volumes: { '/data': 'data' } } };
      const text = stringify({ tls: 'off', processes, jobs, ...more }, { aliasDuplicateObjects: false });
      ensureText(join(cluster.home, 'ledger/stellwerk.yaml'), text);
      return run('deploy');
    }
    const volume = async () =>
      (await cluster.host('web3').get<Awaited<ReturnType<DeployCluster['app']>>>('/v1/apps/ledger')).storage![0]!;
    const home = async () => cluster.host((await volume()).host);
    const otherPool = (host: AppHost) => cluster.host(host.name === 'web1' ? 'web2' : 'web1');
    async function sql(query: string | number): Promise<string | null> {
      const answer = await cluster
        .host('web3')
        .http(`http://ledger.apps.test/cgi-bin/sql?${query}`)
        .catch(() => null);
      return answer?.status === 200 && answer.body.endsWith('done') ? answer.body : null;
    }
    async function write(): Promise<boolean> {
      const id = ++count;
      const isStored = (await sql(id)) !== null;
      if (isStored) acknowledged.set(id, Date.now());
      return isStored;
    }
    const underWrites = <T>(work: () => Promise<T>) => whileWriting(write, work);
    /** The times of the acknowledged writes that the database lacks. It forgets them. */
    async function lostWrites(): Promise<readonly number[]> {
      const rows = (await cluster.until('the database', () => sql('all'))).split('\n').map(Number);
      const lost = [...acknowledged].filter(([id]) => !rows.includes(id));
      for (const [id] of lost) acknowledged.delete(id);
      return lost.map(([, atMs]) => atMs);
    }
    async function copied() {
      await cluster.until('a write', write);
      const nowMs = Date.now();
      const isCurrent = async () =>
        (await volume()).copies.some(({ state, upTo }) => state === 'current' && (upTo ?? 0) > nowMs);
      await expect.poll(isCurrent, patiently).toBe(true);
    }
    const shutDown = (host: AppHost) => underWrites(() => cluster.until('a write', write).then(() => host.shutDown()));
    const snapshotsOn = async (host: AppHost) => (await host.keeper.list()).volumes['ledger/data']!;

    beforeAll(async () => {
      cluster = new DeployCluster(3);
      // The end of a lease, a failover and a shutdown are timed against the detection of a lost host and the election.
      cluster.timing = 'lan';
      await cluster.start({ tunnel: true, pool: ({ name }) => (name === 'web3' ? 'none' : { bytes: 2 ** 30 }) });
      writeImage(join(cluster.home, 'ledger'), version ?? '');
      ensureText(join(cluster.home, 'ledger/stellwerk.yaml'), '');
      await cluster.entry.api.post('/v1/drain', { node: 'web3' });
      await deploy();
      await cluster.entry.api.post('/v1/drain', { node: 'web3', undo: true });
      await cluster.until('the table', () => sql('create'));
    }, 300_000);
    afterAll(() => cluster?.stop());

    const step = story();

    step('moves with its data, repairs a damaged copy first, and loses no write', async () => {
      const [from, to] = [await home(), otherPool(await home())];
      const [file, rows] = ['data/volumes/ledger/data/invoices', numberedLines('invoice')];
      writeFileSync(from.path(file), rows);
      await copied();
      flipBit(to.path('data/volumes'), 'invoice-3000');
      expect((await volume()).copies).toMatchObject([{ host: to.name }]);
      expect(await hosts(`drain ${from.name} --plan`, 0)).toContain(`moves to ${to.name} with all its data`);
      expect(await underWrites(() => run(`volumes move db ${to.name}`))).toContain('ledger/db: 1 of 1 ready');
      expect((await home()).name).toBe(to.name);
      expect(await lostWrites()).toEqual([]);
      await expect.poll(async () => (await snapshotsOn(from)).live, patiently).toBe(null);
      expect(readFileSync(to.path(file), 'utf8')).toBe(rows);
      await expect.poll(async () => damageOn(await to.keeper.list()), patiently).toEqual([]);
    });

    step('returns to the snapshot from before prepare', async () => {
      await cluster.until('a write', write);
      expect(await deploy({ prepare: ['/bin/sh', '-c', ':'] })).toMatch(/save +a snapshot of data/);
      await cluster.until('a write', write);
      const last = acknowledged.get(count);
      // The host reads the snapshot first.
      const rollBack = async () => (await cluster.act('ledger', { action: 'rollback', withData: true })).value;
      expect(await rollBack()).toMatchObject({ retry: true });
      await expect.poll(rollBack, patiently).toMatchObject({ release: 1 });
      await expect
        .poll(async () => (await cluster.app('ledger')).updates[0], patiently)
        .toMatchObject({ release: 1, outcome: 'done' });
      expect(await lostWrites()).toEqual([last]);
      expect((await (await home()).get<EventsAnswer>('/v1/events?kind=crash')).events).toEqual([]);
    });

    step('continues from the copy after the loss of its host, which then becomes the copy', async () => {
      const lost = await home();
      await underWrites(async () => {
        await copied();
        const { name } = otherPool(lost);
        expect(await hosts(`check ${lost.name}`, 1)).toMatch(
          new RegExp(`ledger/db +stops.*the copy on ${name} is \\d+ s old.*continues on ${name} after`, 's'),
        );
        await cluster.until('a write', write);
        await lost.switchOff();
      });
      await cluster.until('the loss', async () =>
        (await cluster.host('web3').get<{ warnings: string[] }>('/v1/apps/ledger')).warnings
          .join()
          .includes('which is lost'),
      );
      const output = await run('volumes move db --host-is-off');
      const { recovered, host } = await volume();
      expect(host).toBe(otherPool(lost).name);
      expect(output).toContain(
        `present at least up to ${new Date(recovered!.upTo).toISOString().slice(0, 19).replace('T', ' ')} UTC`,
      );
      expect((await lostWrites()).filter((atMs) => atMs < recovered!.upTo)).toEqual([]);

      // Its process configs still have the database, which must not accept writes into the outdated folder.
      const starts = () =>
        readFileSync(lost.path('log/stdio/app@ledger.log'), 'utf8').split('starting PostgreSQL').length;
      const before = starts();
      expect(before).toBeGreaterThan(1);
      await lost.boot();
      await lost.start('tree');
      expect((await lost.tree.status()).containers.filter(({ name }) => name.includes('/db-'))).toMatchObject([
        { phase: 'waiting', unconfirmed: true },
      ]);
      await lost.tree.confirm('outdated');
      expect((await lost.tree.status()).boot).toMatchObject({ isWaiting: true, isRefused: true });
      await lost.start('agent');
      await copied();
      await expect.poll(async () => (await snapshotsOn(lost)).live, patiently).toBe(null);
      expect(starts()).toBe(before);
      expect((await lost.tree.status()).boot).toEqual({ isWaiting: false, waitsAtBoot: true });
      expect((await snapshotsOn(lost)).snapshots.flatMap(({ marks }) => marks.map(({ reason }) => reason))).toContain(
        'diverged',
      );
    });

    step('keeps the newer copy when its host has started from an earlier disk, and returns to it', async () => {
      await copied();
      const host = await home();
      const root = host.path('data/volumes');
      const [pool, image] = [poolFileOf(root), host.path('pool.img')];
      const save = 'fsfreeze -f "$1"; cp --sparse=always "$2" "$3"; code=$?; fsfreeze -u "$1"; exit $code';
      execFileSync('sh', ['-c', save, 'sh', root, pool, image]);
      await copied();
      await host.switchOff();
      host.detachPool();
      // The namespaces of other hosts still have the former file system, so the image needs another id.
      execFileSync('btrfstune', ['-f', '-m', image]);
      renameSync(image, pool);
      await mountPool(root);
      // As if the host had started alone. packages/provider has the usual case, in which the program waits.
      rmSync(host.path('lithos/processes/.wait-at-boot'));
      await host.switchOn();

      const status = async () => (await cluster.run(['status', '--all'], { to: [cluster.host('web3').addr] })).output;
      const report = /error .* went back to an earlier state.*?stellwerk (volumes restore ledger\/data --at [\w-]+)/s;
      const [, restore = ''] = await cluster.until('the report', async () => report.exec(await status()));
      await cluster.until('a copy of the old files', async () => (await volume()).copies[0]?.state === 'current');
      await run(`${restore} --yes`);
      expect(await lostWrites()).toEqual([]);
      await expect.poll(status, patiently).not.toContain('went back');
      await copied();
    });

    step('is stopped by its knot when its lease ends, without an agent and a tree', async () => {
      const host = await home();
      const [container = ''] = [...(await host.running()).keys()].filter((name) => name.includes('/db-'));
      const status = () => JSON.parse(readFileSync(host.path('run/state', container, 'status'), 'utf8'));
      const [file, { knotPid }] = [host.path('lithos/processes/app@ledger.yaml'), status()];
      const text = readFileSync(file, 'utf8');
      await host.kill('agent');
      writeFileSync(file, text.replace('"generation"', '"lease": "short", "generation"'));
      await host.tree.reload();
      await host.tree.restart(container, 'test');
      await cluster.until('the start with the lease', async () => {
        await host.tree.extendLeases({ short: bootClockMs() + 2_000 });
        return status().knotPid !== knotPid && status().phase === 'running';
      });
      await host.kill('tree');
      await expect.poll(status, patiently).toMatchObject({ phase: 'ended', stopped: true });
      expect(readFileSync(host.path('log/stdio/app@ledger.log'), 'utf8')).toContain(
        'the lease of its volume has ended',
      );
      writeFileSync(file, text);
      await host.startDaemons();
      expect(await lostWrites()).toEqual([]);
    });

    step('does not leave a host without an agent after a forced removal was taken back', async () => {
      const host = await home();
      const asked = (...words: readonly string[]) =>
        cluster.exec([...stellwerk, ...words, '--to', cluster.host('web3').addr]);
      const status = async () => (await asked('status')).output;
      await host.kill('agent');
      await expect.poll(status, rarely).toContain(`Only the agent of ${host.name} is down`);
      await succeed(asked('hosts', 'remove', host.name, '--force'));
      await expect.poll(status, rarely).toContain(`hosts remove --undo ${host.name}`);
      await succeed(asked('hosts', 'remove', '--undo', host.name));
      expect(await run('volumes move db', 1)).toContain('still answers');
      await expect.poll(status, rarely).toContain(`Only the agent of ${host.name} is down`);
      await succeed(asked('hosts', 'undrain', host.name));
      expect(await run('scale db=0 --deadline 3s', 4)).toContain('may still accept writes');
      await host.start('agent');
      await run('scale db=1');
      await copied();
      expect(await lostWrites()).toEqual([]);
    });

    step(
      'waits for its job, also after Ctrl-C, and leaves a host without a pool and returns to it by tar',
      async () => {
        await run('jobs run tidy --detach');
        const move = cluster.run(['volumes', 'move', 'ledger/db', 'web3'], { to: [cluster.host('web3').addr] });
        await expect.poll(move.output, patiently).toContain('the move waits for the end of tidy.');
        move.child.kill('SIGINT');
        expect((await move).stderr).toContain('Interrupted. The move of ledger/db continues');
        expect(await run('jobs history tidy')).toContain('is running');
        await underWrites(() => run('jobs cancel tidy').then(() => run('volumes move db web3')));
        expect((await home()).name).toBe('web3');
        expect((await volume()).hint).toContain('no snapshots and no copy on web3');
        expect(await underWrites(() => run('hosts drain web3'))).toContain('web3 is empty');
        await run('hosts undrain web3');
        expect(await lostWrites()).toEqual([]);
      },
    );

    step('stays on its host if the target of a move is lost', async () => {
      const [from, to] = [await home(), otherPool(await home())];
      await copied();
      ensureText(from.path('config/machine/copies.yaml'), 'mib-per-second: 0.001\n');
      const moved = underWrites(() => run(`volumes move db ${to.name}`, 1));
      await cluster.until('the move', async () => (await volume()).moving);
      await to.switchOff();
      expect(await moved).toContain(`stays on ${from.name}`);
      ensureText(from.path('config/machine/copies.yaml'), '{}\n');
      await to.switchOn();
      await copied();
      expect(await lostWrites()).toEqual([]);
    });

    step('continues a limited transfer after the end of an agent', async () => {
      const [from, size] = [await home(), 32 * 2 ** 20];
      ensureText(from.path('config/machine/copies.yaml'), 'mib-per-second: 2\n');
      await copied();
      const before = cluster.network.sentBytes(from.number);
      const sent = () => cluster.network.sentBytes(from.number) - before;
      writeFileSync(from.path('data/volumes/ledger/data/large'), randomBytes(size));
      await cluster.until('half of the file', () => sent() > size / 2, { intervalMs: 200 });
      await from.kill('agent');
      expect(sent()).toBeLessThan(size);
      await from.start('agent');
      await copied();
      expect(sent()).toBeLessThan(1.4 * size);
      ensureText(from.path('config/machine/copies.yaml'), '{}\n');
    });

    step('stops before a shutdown of its host, which then sends the last writes', async () => {
      const host = await home();
      await shutDown(host);
      const copy = (await snapshotsOn(otherPool(host))).snapshots.at(-1)!;
      const folders = [
        host.path('data/volumes/ledger/data'),
        otherPool(host).path('data/volumes/.snapshots/ledger/data', copy.id, 'data'),
      ];
      expect(spawnSync('diff', ['-rq', ...folders], { encoding: 'utf8' })).toMatchObject({ status: 0, stdout: '' });
      await host.switchOn();
      expect(await lostWrites()).toEqual([]);
    });

    step('moves to its copy before a shutdown with failover: auto', async () => {
      await deploy({ storage: { data: { failover: 'auto' } } });
      await copied();
      const host = await home();
      await shutDown(host);
      expect(await volume()).toMatchObject({ host: otherPool(host).name, recovered: null });
      await host.switchOn();
      expect(await lostWrites()).toEqual([]);
    });

    step('fails over after the old host has stopped it without its agent and tree', async () => {
      await copied();
      const lost = await home();
      const [container = ''] = [...(await lost.running()).keys()].filter((name) => name.includes('/db-'));
      const phase = () => JSON.parse(readFileSync(lost.path('run/state', container, 'status'), 'utf8')).phase;
      await lost.kill('agent');
      await lost.kill('tree');
      expect(phase()).toBe('running');
      const hasStarted = async () =>
        [...(await otherPool(lost).running()).keys()].some((name) => name.includes('/db-'));
      await cluster.until('the failover', hasStarted, { limitMs: 180_000 });
      expect(phase()).toBe('ended');
      expect(await lostWrites()).toEqual([]);
      const { events } = await otherPool(lost).get<EventsAnswer>('/v1/events?kind=failover');
      expect(events.at(-1)?.text).toContain(`of ${lost.name} continues from its copy on ${otherPool(lost).name}`);

      await lost.start('tree');
      const refusal = async () => (await lost.tree.status()).containers.find(({ name }) => name === container)?.lastEnd;
      await expect.poll(async () => JSON.stringify(await refusal()), patiently).toContain('has no lease');
    });
  },
);
