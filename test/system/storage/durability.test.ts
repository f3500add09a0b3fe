// The default of synchronous commits on three hosts with a real PostgreSQL. A client records each commit that was acknowledged.
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import type { EventsAnswer } from '../../../src/agent/events/api.ts';
import { skipped } from '../../support/skipped.ts';
import { story } from '../../support/story.ts';
import { patiently } from '../deploy/deployed-shop.ts';
import { Ledger, ledgerObstacle } from './durable-ledger.ts';

const obstacle = ledgerObstacle();

describe.skipIf(skipped(obstacle === null, 'durability', obstacle ?? ''))('durability', { timeout: 500_000 }, () => {
  let ledger: Ledger;
  const awaited = () => ledger.sql('SHOW synchronous_standby_names');

  beforeAll(async () => {
    ledger = new Ledger();
    await ledger.start();
  }, 500_000);
  afterAll(() => ledger?.stop());

  const step = story();

  step('loses no commit with the host of the database, whose return is no divergence', async () => {
    const { holder, receiver } = await ledger.protected();
    await ledger.sql('CREATE TABLE bulk AS SELECT n, md5(n::text) FROM generate_series(1, 400000) n');
    await ledger.underWrites(() => holder.switchOff().then(() => ledger.resumed()));
    expect(await ledger.volume()).toMatchObject({ host: receiver.name, recovered: { whole: true } });
    expect([await ledger.missing(), await ledger.sql('SELECT count(*) FROM bulk')]).toEqual([[], '400000']);
    expect(await ledger.sql('SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()')).toBe('t');
    const { events } = await receiver.get<EventsAnswer>('/v1/events?kind=failover');
    expect(events.at(-1)?.text).toContain('No commit is missing');

    await holder.switchOn();
    await expect
      .poll(async () => (await holder.keeper.list()).volumes[ledger.title]?.live ?? null, patiently)
      .toBe(null);
    await ledger.protected();
    expect(await ledger.status()).not.toContain('diverged');
    await ledger.checkFiles();
  });

  step('outlasts the agent of its host, and a password that the superuser has changed', async () => {
    const { holder, receiver } = await ledger.protected();
    const started = () => ledger.sql('SELECT pg_postmaster_start_time()', receiver);
    const before = await started();
    await holder.kill('agent');
    await ledger.underWrites(async () => {
      await expect.poll(() => ledger.status(receiver), patiently).toContain(`Only the agent of ${holder.name} is down`);
      // A failover would have begun by then.
      await sleep(10_000);
    });
    await ledger.resumed();
    await holder.start('agent');
    expect([await started(), (await ledger.protected()).holder]).toEqual([before, holder]);

    // The programs of the app cannot log in now, but loopback is trusted.
    const console = (sql: string) => ledger.run('db console -- -Atq', sql);
    const password = await console('SELECT rolpassword FROM pg_authid WHERE rolname = current_user');
    const awaitedBefore = await awaited();
    await console("ALTER ROLE CURRENT_USER PASSWORD 'by hand'; ALTER ROLE stellwerk_agent PASSWORD 'lost'");
    await holder.restartAgent();
    await console('SELECT pg_terminate_backend(pid) FROM pg_stat_replication');
    await console(`ALTER ROLE CURRENT_USER PASSWORD '${password.trim()}'`);
    expect(await awaited()).toBe(awaitedBefore);
  });

  step('commits unprotected while pg_hba.conf keeps the agents out, and says so', async () => {
    await ledger.protected();
    const setRule = async (command: string) => {
      await ledger.run(`exec ledger/db -- sed -i ${command} /var/lib/postgresql/data/pg_hba.conf`);
      const sessions = "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'stellwerk_agent'";
      await ledger.run('db console -- -Atq', `SELECT pg_reload_conf(); SELECT pg_sleep(0.5); ${sessions}`);
    };
    await setRule('1ihost\tall\tstellwerk_agent\tall\treject');
    await expect.poll(awaited, patiently).toBe('');
    await ledger.resumed();
    await expect.poll(() => ledger.status(), patiently).toContain('must admit the role stellwerk_agent');
    await setRule('1d');
    // A failover takes the configuration files from the last copy.
    await ledger.copied();
  });

  step('stops answering on a host that is cut off, and continues on the other side', async () => {
    const { holder, receiver } = await ledger.protected();
    await ledger.underWrites(async () => {
      const { network, hosts } = ledger.cluster;
      const others = hosts.flatMap(({ number }) => (number === holder.number ? [] : number));
      // The packets of doors are forwarded.
      network.deafen(holder.number, others, 'prerouting');
      for (const other of others) network.deafen(other, [holder.number], 'prerouting');
      await ledger.resumed();
      const readsOldData = () =>
        ledger.sql('SELECT 1', holder).then(Boolean, (error) => !/refused/.test(error.message));
      await expect.poll(readsOldData, patiently).toBe(false);
      await holder.restartAgent();
      await sleep(3_000);
      expect(await readsOldData()).toBe(false);
      ledger.cluster.network.partition();
    });
    await expect.poll(async () => (await ledger.volume()).host, patiently).toBe(receiver.name);
    await ledger.protected();
    expect(await ledger.missing()).toEqual([]);
  });

  step('keeps its receiver through a new password, a load and a restart of the agents', async () => {
    const { holder, receiver } = await ledger.protected();
    const before = await awaited();
    await ledger.run('secrets set DB_PASSWORD', 'another one');
    await ledger.resumed();
    await ledger.run('db dump ../ledger.dump');
    await ledger.run('db load ../ledger.dump --yes');
    await ledger.underWrites(() => holder.restartAgent().then(() => ledger.resumed()));
    expect(await awaited()).toBe(before);
    await ledger.underWrites(() => receiver.restartAgent().then(() => ledger.resumed()));
    await ledger.protected();
    expect(await ledger.missing()).toEqual([]);
  });

  step('continues unprotected without its receiver, says so, and then does not fail over', async () => {
    const { holder, receiver } = await ledger.protected();
    // The third host would become the receiver within seconds.
    const third = ledger.cluster.hosts.find((host) => host !== holder && host !== receiver)?.name;
    await ledger.run(`hosts drain ${third}`);
    await ledger.underWrites(() => receiver.switchOff().then(() => ledger.resumed()));
    await expect.poll(() => ledger.status(), patiently).toContain(`The commits of ${ledger.title} are unprotected`);
    await holder.switchOff();
    await receiver.switchOn();
    await expect.poll(() => ledger.status(), patiently).toContain('does not fail over by itself');
    await holder.switchOn();
    await ledger.resumed();
    expect([(await ledger.protected()).holder.name, await ledger.missing()]).toEqual([holder.name, []]);
    await ledger.run(`hosts undrain ${third}`);
  });

  step('moves, and gives a stage its data without its receiver', async () => {
    const { receiver } = await ledger.protected();
    await ledger.underWrites(() => ledger.run(`volumes move ledger/db ${receiver.name}`));
    expect([(await ledger.protected()).holder.name, await ledger.missing()]).toEqual([receiver.name, []]);
    await ledger.copied();
    await ledger.run('deploy --stage trial --data-from ledger');
    const sql = 'INSERT INTO entries VALUES (-1); SHOW synchronous_standby_names;';
    expect(await ledger.run('db console --stage trial -- -Atq', sql)).toBe('\n');
    await ledger.run('apps remove --stage trial --yes');
  });

  step('starts with a script that commits on the socket first', async () => {
    await ledger.protected();
    const script = [
      // The official images have this rule.
      'echo local all all trust >> "$PGDATA/pg_hba.conf"',
      'docker-entrypoint.sh postgres -c listen_addresses= &',
      "until psql -h /tmp -U postgres -c 'CREATE TABLE early ()' app; do sleep 0.2; done",
      'kill -TERM $! && wait; exec docker-entrypoint.sh postgres',
    ];
    await ledger.deploy(undefined, { run: ['sh', '-c', script.join('\n')] });
    await ledger.protected();
    expect(await ledger.sql('SELECT count(*) FROM early')).toBe('0');
  });

  step('waits with strict until another host has the log, also after a failover', async () => {
    await ledger.deploy('strict');
    await expect
      .poll(async () => (await ledger.volume()).copies.map(({ state }) => state), patiently)
      .toEqual(['current', 'current']);
    const { holder, receiver } = await ledger.protected();
    await ledger.underWrites(() => receiver.switchOff().then(() => ledger.resumed()));
    const next = await ledger.protected();
    expect(next.receiver.name).not.toBe(receiver.name);
    await receiver.switchOn();
    await ledger.copied();
    await ledger.underWrites(() => holder.switchOff().then(() => ledger.resumed()));
    expect(await ledger.sql('SELECT sync_state FROM pg_stat_replication WHERE flush_lsn IS NOT NULL')).toBe('sync');
    expect([(await ledger.volume()).host, await ledger.missing()]).toEqual([next.receiver.name, []]);
    await holder.switchOn();
    // Until it has the leader's schedule, it would direct the command to its own former container.
    await expect.poll(async () => (await ledger.volume()).host, patiently).toBe(next.receiver.name);
    await ledger.checkFiles();
  });

  step('stops waiting with the value off', async () => {
    await ledger.protected();
    await ledger.deploy('off');
    await expect.poll(awaited, patiently).toBe('');
    await ledger.resumed();
    await expect.poll(() => ledger.cluster.hosts.flatMap((host) => ledger.receivedLogs(host)), patiently).toEqual([]);
  });
});
