// The log of PostgreSQL in a restic repository, with a real server. A minute of the product lasts 6 seconds here.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createWriteStream, mkdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, onTestFinished } from 'vitest';
import type { Problem } from '../../../src/agent/problems/model/problem.ts';
import { ensureText } from '../../../src/apps/setup/files.ts';
import { utcText } from '../../../src/base/time-text.ts';
import { connectCluster } from '../../../src/client/cluster.ts';
import { readKeys } from '../../../src/features/access/identity.ts';
import type { Backup } from '../../../src/features/backups/catalog.ts';
import { chooseState } from '../../../src/features/backups/command/host/choose-state.ts';
import { markAsDrill } from '../../../src/features/backups/command/host/detach.ts';
import { awaitApps, restoreData, useRepository } from '../../../src/features/backups/command/host/recover-apps.ts';
import type { LogPart } from '../../../src/features/backups/log/parts.ts';
import { fetchWithLog } from '../../../src/features/backups/log/replay.ts';
import { repeatedParts } from '../../../src/features/backups/log/retention.ts';
import { saveLogPart } from '../../../src/features/backups/log/transfer.ts';
import type { BackupsView } from '../../../src/features/backups/model/api.ts';
import { listBackups, readPart } from '../../../src/features/backups/repository.ts';
import { type Restic, withRestic } from '../../../src/features/backups/restic.ts';
import { checkBackup } from '../../../src/features/backups/state/read.ts';
import { restoreBackup } from '../../../src/features/backups/state/restore.ts';
import { noServices } from '../../../src/features/backups/state/services.ts';
import { findSigner } from '../../../src/sync/push/signer.ts';
import { postgresVersion } from '../../soak/apps/project.ts';
import { clusterObstacle, DeployCluster } from '../../support/cluster/deploy-cluster.ts';
import { stellwerk } from '../../support/cluster/host.ts';
import { poolsObstacle } from '../../support/cluster/pool.ts';
import { serveImages } from '../../support/cluster/registry.ts';
import { cheapRepository } from '../../support/restic-key.ts';
import { succeed } from '../../support/running.ts';
import { shortWaits, timeScale } from '../../support/short-waits.ts';
import { missingPrograms, skipped } from '../../support/skipped.ts';
import { postgresImage } from '../../support/stack-images.ts';
import { story } from '../../support/story.ts';

const postgres = postgresVersion();
const obstacle =
  clusterObstacle() ??
  poolsObstacle() ??
  missingPrograms('docker-registry', 'restic', 'rclone') ??
  (postgres === null ? 'PostgreSQL is missing (apt-get install postgresql)' : null);
const volume = 'shop/db-17';
const nextSegment = 'INSERT INTO other DEFAULT VALUES; SELECT FROM pg_switch_wal();';
const patiently = { timeout: 150_000, interval: 500 };

describe.skipIf(skipped(obstacle === null, 'the log in backups', obstacle ?? ''))(
  'the log in backups',
  { timeout: 500_000 },
  () => {
    let cluster: DeployCluster;
    let env: NodeJS.ProcessEnv;
    let [folder, password] = ['', [] as readonly string[]];
    const run = (words: readonly string[], input?: string) =>
      cluster.exec([...stellwerk, ...words], { cwd: join(cluster.home, 'shop'), env, ...(input && { input }) });
    const backups = (...words: readonly string[]) => run(['backups', ...words]);
    const sql = async (text: string) =>
      (await succeed(run(['db', 'console', 'db', '--', '-XAtq'], text))).stdout.trim();
    const notes = () => sql("SELECT string_agg(note, ' ' ORDER BY id) FROM orders");
    const view = () => cluster.entry.get<BackupsView>('/v1/cluster-backups');
    const task = async () => (await view()).tasks[volume];
    const access = () => ({ repository: folder, password: 'a made-up password' });
    const inRepository = <T>(use: (restic: Restic) => Promise<T>) =>
      withRestic(access(), { workDir: join(cluster.home, 'restic'), stalledMs: 60_000 }, use);
    const catalog = () => inRepository(listBackups);
    const problems = async () =>
      (await cluster.entry.get<{ readonly problems: readonly Problem[] }>('/v1/problems')).problems.flatMap(
        ({ kind }) => (kind.startsWith('backup-log') ? kind : []),
      );
    /** Returns the part that has the statement. */
    const saved = async (statement: string): Promise<LogPart> => {
      const position = Number(await sql(`${statement}; SELECT pg_current_wal_flush_lsn() - '0/0'`));
      const generation = (await cluster.entry.keeper.list()).volumes[volume]?.live?.identity?.generation;
      const find = async () => {
        const { savedMs } = (await task())?.log ?? {};
        const parts = (await catalog()).logs.filter((part) => part.volume.generation === generation);
        return parts.find(({ end, atMs }) => end >= position && atMs <= (savedMs ?? 0));
      };
      await expect.poll(find, patiently).toBeDefined();
      return (await find()) as LogPart;
    };
    const add = (note: string) => saved(`INSERT INTO orders (note) VALUES ('${note}')`);
    /** How far a recovery gets with the last full backup, and the parts from before that time. */
    const recovered = (beforeMs = Number.POSITIVE_INFINITY) =>
      inRepository(async (restic) => {
        const found = await listBackups(restic);
        const backup = found.backups.find(({ subject }) => subject === volume) as Backup;
        const catalog = { backups: [backup], logs: found.logs.filter(({ atMs }) => atMs < beforeMs) };
        const asRecovery = { restic, keeper: cluster.entry.keeper, acceptsLess: true, onProgress: () => {} };
        return (await fetchWithLog({ ...asRecovery, catalog, volume, backup })).reached;
      });
    const headOf = (name: string) => `pg_read_binary_file('pg_wal/' || ${name}, 0, 16)`;
    /** The header identifies a segment, also under the name that recycling gives to its file. */
    const currentHead = () => sql(`SELECT ${headOf('pg_walfile_name(pg_current_wal_lsn())')}`);
    const hasSegment = async (head: string) =>
      (await sql(`SELECT bool_or(${headOf('name')} = '${head}') FROM pg_ls_waldir()`)) === 't';
    /** A second in which nothing is written. */
    const quietSecond = async (): Promise<number> => {
      const atMs = Math.ceil(Date.now() / 1000) * 1000;
      await sleep(atMs + 1100 - Date.now());
      return atMs;
    };
    const logContinues = () =>
      expect
        .poll(async () => {
          const [{ last, log } = { last: null }, list] = [await task(), await cluster.entry.keeper.list()];
          const generation = list.volumes[volume]?.live?.identity?.generation;
          return last?.log?.history.split(' ')[2] === `${generation}` && log?.savedMs != null && !log.obstacle;
        }, patiently)
        .toBe(true);

    beforeAll(async () => {
      cluster = new DeployCluster(1);
      const image = await postgresImage(postgres ?? '', ['psql']);
      [env] = await Promise.all([
        serveImages(cluster, [image]),
        cluster.start({ pool: { bytes: 2 ** 31 }, env: shortWaits }),
      ]);
      ensureText(
        join(cluster.home, 'shop/stellwerk.yaml'),
        `cluster: ${cluster.entry.addr}
databases: {db: {image: "postgres:17", memory: 128Mi, args: [--autovacuum=off], update: {watch: 0s, drain: 0s}}}
storage: {db: {copies: 0}}
processes: {}
`,
      );
      await succeed(run(['deploy']));
      await sql("CREATE TABLE orders (id serial, note text); INSERT INTO orders (note) VALUES ('full')");
      [folder = '', ...password] = await cheapRepository(join(cluster.dir, 'shared'));
      await succeed(backups('setup', folder, ...password, '--every', '3650d'));
    }, 500_000);
    afterAll(() => cluster?.stop());

    const step = story();

    step('has the writes after the full backup, and merges its parts', async () => {
      await logContinues();
      await expect.poll(async () => (await view()).tasks.prune?.last, patiently).toBeTruthy();
      await add('logged');
      await saved('SELECT FROM pg_switch_wal(); CREATE TABLE other ()');
      while (repeatedParts((await catalog()).logs).length === 0) await saved('INSERT INTO other DEFAULT VALUES');
      const repeated = repeatedParts((await catalog()).logs).map(({ id }) => id);
      await succeed(backups('prune'));
      expect((await catalog()).logs.filter(({ id }) => repeated.includes(id))).toEqual([]);
      expect((await succeed(backups('status'))).output).toMatch(
        /log of each database is saved.*\n +shop.db-17 +\d{4}-/,
      );
      expect((await succeed(backups('list', volume))).output).toMatch(/^\w+ .* log up to \d{4}-.*\n$/);
    });

    step('is replayed by the test restore, which leaves nothing behind', async () => {
      expect((await succeed(backups('verify'))).output).toMatch(/2 tables with \d+ rows, with the log up to/);
      await sql('INSERT INTO other DEFAULT VALUES');
      await succeed(backups('run'));
      expect((await succeed(backups('verify'))).output).toContain('with the log up to');
      const { snapshots = [] } = (await cluster.entry.keeper.list()).volumes[volume] ?? {};
      expect(snapshots.filter(({ reason }) => reason === 'import')).toEqual([]);
    });

    step('causes no traffic while the database is idle', async () => {
      const position = () => sql('SELECT pg_current_wal_insert_lsn()');
      // PostgreSQL itself writes once more after the last transaction.
      for (let isIdle = false; !isIdle;) {
        const before = await position();
        await sleep(2 * 60_000 * timeScale);
        const seen = [await task(), await catalog()];
        await sleep(2 * 60_000 * timeScale);
        isIdle = before === (await position());
        if (isIdle) expect([await task(), await catalog()]).toEqual(seen);
      }
    });

    step('returns to the beginning of the second of a DROP TABLE, and continues from a new full backup', async () => {
      await sql("INSERT INTO orders (note) VALUES ('last')");
      const second = await sql(`SELECT FROM pg_sleep_until(date_trunc('second', now()) + '1.1 s');
SELECT extract(epoch FROM date_trunc('second', now())); DROP TABLE orders`);
      const at = utcText(1000 * Number(second));
      await saved('INSERT INTO other DEFAULT VALUES');
      const { output } = await succeed(backups('restore', '--yes', volume, '--at', at));
      expect(output).toContain(`${volume} has the commits up to ${at}.`);
      expect(await notes()).toBe('full logged last');
      await logContinues();
      await add('next');
      await succeed(backups('restore', '--yes', volume));
      expect(await notes()).toBe('full logged last next');
      const first = (await catalog()).backups.findLast(({ subject }) => subject === volume)?.id.slice(0, 8) ?? '';
      await succeed(backups('restore', '--yes', volume, '--backup', first));
      expect(await notes()).toBe('full');
      await succeed(backups('restore', '--yes', volume, '--backup', first, '--at', at));
      expect(await notes()).toBe('full logged last');
      await logContinues();
    });

    step('refuses to restore across a missing or cut-off part, and fails the test restore', async () => {
      const before = await add('before');
      // A new agent begins a new group, so that no merge repeats the part.
      await cluster.entry.restartAgent();
      const { id: _, ...lost } = await add('lost');
      const later = (await catalog()).logs.filter(
        ({ end, volume: its }) => its.generation === lost.volume.generation && end === lost.end,
      );
      for (const each of later) rmSync(join(folder, 'snapshots', each.id));
      expect(await backups('verify')).toMatchObject({ code: 1, output: expect.stringContaining('has a gap after') });
      await inRepository((restic) => saveLogPart(restic, lost, Readable.from([Buffer.alloc(5)])));
      execFileSync('chmod', ['-R', 'a+rwX', folder]);
      const refused = await backups('restore', '--yes', volume);
      expect(refused).toMatchObject({
        code: 1,
        output: expect.stringMatching(/is damaged after .* nothing was changed/),
      });
      expect(await notes()).toContain('lost');
      const reached = await recovered();
      expect(reached.shortfall).toContain(`is damaged after ${utcText(reached.atMs)}`);
      const advised = /--at "(.*?)"/.exec(refused.output)?.[1] ?? '';
      expect(advised >= utcText(before.atMs)).toBe(true);
      expect(await backups('verify')).toMatchObject({ code: 1, output: expect.stringContaining('backups run') });
      await succeed(backups('run'));
      expect((await succeed(backups('verify'))).output).toMatch(/missing or damaged:\n +shop.db-17 +from /);
      await expect.poll(problems, patiently).toEqual(['backup-log-gap']);
      await succeed(backups('restore', '--yes', volume, '--at', advised));
      expect(await notes()).toContain('last before');
      await logContinues();
    });

    step('is a problem while the repository is away, and catches up in several parts', async () => {
      const { savedMs } = (await task())?.log ?? {};
      renameSync(folder, `${folder}.away`);
      await sql("DELETE FROM orders; INSERT INTO orders (note) VALUES ('away')");
      await expect.poll(problems, patiently).toContain('backup-log-late');
      expect((await backups('status')).code).toBe(1);
      const awayMs = Date.now();
      await sql('INSERT INTO other DEFAULT VALUES');
      // The records cross the ends of segments.
      await sql(
        "SELECT FROM generate_series(1, 16000) n, pg_logical_emit_message(true, '', repeat('x', 5000 + n % 2))",
      );
      await sql("UPDATE orders SET note = 'backlog'");
      renameSync(`${folder}.away`, folder);
      await expect.poll(problems, patiently).not.toContain('backup-log-late');
      await saved('INSERT INTO other DEFAULT VALUES');
      const sizes = (await catalog()).logs.flatMap(({ from, end, readMs }) =>
        readMs > (savedMs ?? 0) ? end - from : [],
      );
      expect(Math.min(...sizes.filter((bytes) => bytes > 2 ** 24))).toBeLessThan(48 * 2 ** 20);
      // As if all hosts were lost before the last part of the backlog.
      const reached = await recovered(awayMs);
      expect(reached.atMs).toBeGreaterThanOrEqual(awayMs);
      await succeed(backups('restore', '--yes', volume));
      expect(await notes()).toBe('backlog');
      await logContinues();
    });

    step('saves the segments that the server has recycled but not overwritten', async () => {
      // These become spare files, which the server uses first.
      await saved(`${nextSegment.repeat(6)} CHECKPOINT; INSERT INTO other DEFAULT VALUES`);
      const [before, head] = [(await task())?.last?.id, await currentHead()];
      await cluster.entry.killKeeper();
      await sql(`${nextSegment} CHECKPOINT;`.repeat(3));
      expect(await hasSegment(head)).toBe(true);
      const restartMs = Date.now();
      await cluster.entry.startKeeper();
      await saved('INSERT INTO other DEFAULT VALUES');
      expect((await task())?.log?.gap).toBeUndefined();
      expect((await task())?.last?.id).toBe(before);
      const reached = await recovered();
      expect(reached.shortfall).toBeUndefined();
      expect(reached.atMs).toBeGreaterThanOrEqual(restartMs);
    });

    step('reports a gap on its host, and continues from a new full backup', async () => {
      const [before, head] = [(await task())?.last?.id, await currentHead()];
      await cluster.entry.killKeeper();
      do await sql(`${nextSegment} CHECKPOINT`);
      while (await hasSegment(head));
      await expect.poll(problems, patiently).toContain('backup-log-late');
      expect((await backups('status')).output).toContain('the keeper does not run');
      await cluster.entry.startKeeper();
      await expect.poll(task, patiently).toMatchObject({ log: { gap: { toMs: expect.any(Number) } } });
      await expect.poll(problems, patiently).toEqual(['backup-log-gap']);
      expect((await task())?.last?.id).not.toBe(before);
      const gap = (await task())?.log?.gap;
      const refused = await backups('restore', '--yes', volume, '--at', utcText((gap?.toMs ?? 0) - 2000));
      expect(refused).toMatchObject({ code: 1, output: expect.stringContaining('has a gap after') });
      await add('healed');
      await succeed(backups('verify'));
    });

    step('goes to an append-only server, and brings the last second back from there alone', async () => {
      const { entry: host } = cluster;
      const addr = `${cluster.network.prefix}.254:8334`;
      [folder = ''] = await cheapRepository(join(cluster.home, 'served'));
      const words = [
        'serve',
        'restic',
        '--append-only',
        '--cache-objects=false',
        '--config=',
        `--addr=${addr}`,
        folder,
      ];
      const server = spawn('rclone', words, { stdio: 'ignore' });
      onTestFinished(async () => void (server.kill('SIGKILL') && (await once(server, 'exit'))));
      await cluster.until('the REST server', () => fetch(`http://${addr}/`));
      expect((await succeed(backups('setup', `rest:http://${addr}/`, ...password))).output).toContain('is append-only');
      await logContinues();
      await expect.poll(async () => (await view()).tasks.verify?.last, patiently).toBeTruthy();
      await add('appended');
      const untilMs = await quietSecond();
      await saved('DROP TABLE orders');
      const { logs } = await catalog();
      await succeed(backups('expire', folder, ...password));
      expect((await catalog()).logs).toEqual(expect.arrayContaining([...logs]));

      // The steps of `backups recover`, except `setup`, which needs systemd.
      await host.reinstall();
      const workDir = join(cluster.home, 'restic');
      mkdirSync(workDir, { recursive: true });
      const remote = { ...access(), repository: `rest:http://${addr}/` };
      await withRestic(remote, { workDir, stalledMs: 60_000, isReadOnly: true }, async (restic) => {
        const found = await listBackups(restic);
        const state = chooseState(found.backups, { at: untilMs });
        const file = join(workDir, 'state.backup');
        await pipeline(readPart(restic, state.parts[0]), createWriteStream(file));
        const manifest = await checkBackup(file, null);
        const only = ['storage', 'config/runtime'].map((path) => host.path(path));
        await restoreBackup({ file, passphrase: null, manifest, base: '/', only, services: noServices, nowMs: 0 });
        const origin = { cluster: state.cluster, backup: state.id, atMs: Date.now() };
        markAsDrill(host.path('storage'), readKeys(host.path('config/cluster.key')), origin);
        await host.switchOn();
        await cluster.leader();
        const client = await connectCluster({ to: host.addr, tokenFile: host.path('config/tokens') }, []);
        const lines: string[] = [];
        const say = (line: string) => void lines.push(line);
        const sign = findSigner(host.path('config/deploy.key'), {});
        await useRepository(client, restic, remote, origin);
        const place = { cluster: client, host: host.name, keeper: host.keeper, sign, workDir, say };
        expect(await restoreData({ ...found, ...place, restic, state, untilMs })).toBe(true);
        expect((await awaitApps(client, 120_000, say)).isServing, lines.join('\n')).toBe(true);
        expect(lines.join('\n')).toContain(`with the writes up to ${utcText(untilMs)}`);
      });
      expect(await notes()).toBe('backlog healed appended');
    });
  },
);
