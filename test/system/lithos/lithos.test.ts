import { spawnSync } from 'node:child_process';
import { appendFileSync, cpSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { identityOf, type LithosHost, lithosHost, lives } from '../../support/lithos-host.ts';
import { missingPrograms, skipped } from '../../support/skipped.ts';

const isRoot = process.getuid?.() === 0;
const self = process.getuid?.() ?? 0;
/** Could be any ordinary user; this one exists on all systems. */
const nobody = 65_534;

let host: LithosHost;
afterEach(() => host.remove());

async function startWith(wanted: Readonly<Record<string, number>>, user = self): Promise<void> {
  host = lithosHost(user);
  host.want(wanted);
  await host.start();
}

const raise = (): never => {
  throw new Error('not there');
};

const allRunning = (count: number): Promise<true> =>
  host.until(`${count} running`, ({ containers }) => {
    return containers.length === count && containers.every(({ phase }) => phase === 'running');
  });

async function story(user: number): Promise<void> {
  await startWith({ sleeper: 4 }, user);
  await allRunning(4);
  const before = await host.running();
  for (const each of before.values()) expect(lives(each)).toBe(true);

  await host.endTree('SIGKILL');
  await sleep(200);
  for (const each of before.values()) expect(lives(each)).toBe(true);
  await host.start();
  await allRunning(4);
  for (const [name, each] of await host.running()) {
    expect(identityOf(each)).toBe(identityOf(before.get(name) ?? each));
    expect(each).toMatchObject({ adopted: true, restarts: 0 });
  }

  const victim = before.get('box/sleeper.1');
  if (victim?.pid == null) throw new Error('box/sleeper.1 does not run');
  const killedAt = Date.now();
  process.kill(victim.pid, 'SIGKILL');
  const next = await host.until('restarted', ({ containers }) =>
    containers.find(({ name, phase, pid }) => name === victim.name && phase === 'running' && pid !== victim.pid),
  );
  expect(next).toMatchObject({ restarts: 1, adopted: false, lastEnd: { signal: 9, exitCode: null, failure: null } });
  expect(next.lastEnd?.atMs).toBeGreaterThanOrEqual(killedAt - 50);

  expect(await host.endTree('SIGTERM')).toBe(0);
  await host.gone();
}

describe('a tree and its containers', () => {
  it('start, survive the tree, are adopted, restarted, and end with it', () => story(self));

  it('do the same for an ordinary user', async (context) => {
    if (skipped(isRoot, 'trees of another user', 'the tests run as an ordinary user already')) {
      host = lithosHost(self);
      context.skip();
    }
    await story(nobody);
  });

  it('keep running while the tree refuses a file of a newer format', async () => {
    await startWith({ sleeper: 1 });
    await allRunning(1);
    const before = [...(await host.running()).values()].map(identityOf);
    await host.endTree('SIGUSR2');
    const journal = join(host.dir, 'run', 'journal.json');
    writeFileSync(journal, '{"version":2}');
    expect(host.lithos('tree', '-C', host.master)).toMatchObject({
      code: 1,
      err: expect.stringContaining(`${journal}: the journal of the tree has format 2`),
    });
    expect(host.log()).toContain('the journal of the tree has format 2');
    expect(readFileSync(journal, 'utf8')).toBe('{"version":2}');
    rmSync(journal);
    await host.start();
    expect([...(await host.running()).values()].map(identityOf)).toEqual(before);
  });

  it('restart only if their definition changes', async () => {
    await startWith({ sleeper: 3 });
    await allRunning(3);
    const before = await host.running();
    const more = host.lithos('switch', '--master', host.master, '-v', 'box', host.file({ sleeper: 5 }));
    expect(more).toMatchObject({ code: 0, out: '2 instances changed\n  box/sleeper.3\n  box/sleeper.4\n' });
    await allRunning(5);
    const fewer = host.lithos('switch', '--master', host.master, 'box', host.file({ sleeper: 2 }));
    expect(fewer.code).toBe(0);
    await allRunning(2);
    for (const [name, each] of await host.running()) {
      expect(identityOf(each)).toBe(identityOf(before.get(name) ?? each));
    }
    const { out } = host.lithos('ps', '-C', host.master);
    expect(out).toMatch(
      /box\n {4}sleeper {2}app\n {6}\.0 {2}pid \d+ {2}up \d+ s {2}\[1\/1\] {2}\S+ .iB\n {6}\.1 {2}pid \d/,
    );
  });

  it('keep running when a new config is refused, and the error has a position', async () => {
    await startWith({ sleeper: 2 });
    await allRunning(2);
    const before = await host.running();
    const bad = join(host.dir, 'bad.yaml');
    writeFileSync(bad, 'sleeper: { image: app, config: /config/sleeper.yaml, instances: 2 }\nother:\n  imgae: app\n');
    const { code, err } = host.lithos('switch', '--master', host.master, 'box', bad);
    expect(code).toBe(1);
    expect(err).toContain(`${bad}:3:`);
    expect(err).toContain('nothing was changed');
    // Bypasses the check by writing the file directly. The last valid state continues, and the status shows the reason.
    writeFileSync(host.processes, readFileSync(bad));
    const { problems } = await host.client().reload();
    expect(problems.some(({ file, line }) => file === host.processes && line === 3)).toBe(true);
    await sleep(300);
    expect([...(await host.running()).values()].map(identityOf)).toEqual([...before.values()].map(identityOf));
  });

  it('stop when they are removed, even if other processes are refused', async () => {
    await startWith({ sleeper: 2 });
    await allRunning(2);
    writeFileSync(host.processes, 'other: { image: not-there-yet, config: /config/sleeper.yaml }\n');
    host.kill('SIGHUP');
    await allRunning(0);
    // The tree finds the missing image without a signal.
    const image = join(host.dir, 'images', 'not-there-yet');
    cpSync(join(host.dir, 'images', 'app'), image, { recursive: true, verbatimSymlinks: true });
    await allRunning(1);
  });

  it('that crash restart with their last valid definition, and ps shows this', async () => {
    await startWith({ sleeper: 2 });
    await allRunning(2);
    const before = (await host.running()).get('box/sleeper.0');
    writeFileSync(host.processes, 'sleeper: { image: app, config: /config/sl');
    host.kill('SIGHUP');
    await host.until('read again', ({ problems, containers }) => problems.length > 0 && containers.length === 2);
    expect(identityOf((await host.running()).get('box/sleeper.0') ?? raise())).toBe(identityOf(before ?? raise()));
    process.kill(before?.pid ?? raise(), 'SIGKILL');
    await host.until('restarted', ({ containers }) =>
      containers.every(({ phase, pid, configRefused }) => phase === 'running' && pid !== before?.pid && configRefused),
    );
    expect(host.lithos('ps', '-C', host.master).out).toMatch(/\.0 {2}pid .*config refused, last valid one used/);
  });

  it('are not restarted faster than their restart-timeout, and the reason is shown', async () => {
    await startWith({ failing: 1 });
    // The timeout separates starts. Two ends can be closer, because the runs differ in length.
    const waitAfter = (restarts: number) =>
      host.until(`a wait after ${restarts} restarts`, ({ containers: [each] }) =>
        each?.phase === 'waiting' && each.lastEnd !== null && each.restarts >= restarts ? each : null,
      );
    const first = await waitAfter(0);
    const later = await waitAfter(first.restarts + 2);
    const [allowedMs, starts] = [first.nextStartAtMs ?? raise(), later.restarts - first.restarts];
    expect(later.nextStartAtMs).toBeGreaterThanOrEqual(allowedMs + starts * 1000);
    expect(later.lastEnd?.atMs).toBeGreaterThanOrEqual(allowedMs + (starts - 1) * 1000);
    expect(later.lastEnd).toMatchObject({ exitCode: 3, signal: null });
    expect(host.log()).toContain('[ERROR] box/failing.0: ended with exit code 3');
  });

  it('die with their knot, and are started again', async () => {
    await startWith({ sleeper: 1 });
    await allRunning(1);
    const [before] = [...(await host.running()).values()];
    if (before?.knotPid == null) throw new Error('no knot');
    process.kill(before.knotPid, 'SIGKILL');
    const after = await host.until('another knot', ({ containers: [each] }) =>
      each?.phase === 'running' && each.knotPid !== before.knotPid ? each : null,
    );
    expect(lives(before)).toBe(false);
    expect(after.restarts).toBe(1);
  });

  it('keep running while their knot is frozen, and the tree starts others meanwhile', async () => {
    await startWith({ sleeper: 1 });
    await allRunning(1);
    const [before] = [...(await host.running()).values()];
    if (before?.knotPid == null) throw new Error('no knot');
    process.kill(before.knotPid, 'SIGSTOP');
    try {
      expect(host.lithos('switch', '--master', host.master, 'box', host.file({ sleeper: 2 }))).toMatchObject({
        code: 0,
      });
      await allRunning(2);
    } finally {
      process.kill(before.knotPid, 'SIGCONT');
    }
    expect((await host.running()).get(before.name)).toMatchObject({ pid: before.pid, restarts: 0 });
  });

  it('that ignore SIGTERM are killed at their kill-timeout', async () => {
    await startWith({ deaf: 1 });
    await allRunning(1);
    await host.until('the trap', () => host.output().includes('\ndeaf\n'));
    const since = Date.now();
    expect(await host.endTree('SIGTERM')).toBe(0);
    expect(Date.now() - since).toBeGreaterThan(400);
    await host.gone();
  });

  it('keep running after SIGUSR2, for an upgrade', async () => {
    await startWith({ sleeper: 2 });
    await allRunning(2);
    const before = await host.running();
    expect(await host.endTree('SIGUSR2')).toBe(0);
    for (const each of before.values()) expect(lives(each)).toBe(true);
    await host.start();
    await host.client().shutdown();
    expect(await host.endTree('SIGTERM')).toBe(0);
    await host.gone();
  });

  it('do not get more memory than their limit', async (context) => {
    await startWith({ hungry: 1 });
    if ((await host.status()).containers[0]?.cgroup == null || /limits do not hold/.test(host.log())) {
      skipped(false, 'the memory limit', 'this user or kernel gives no cgroup for it');
      context.skip();
    }
    const end = await host.until('the kernel’s end of it', ({ containers: [each] }) => each?.lastEnd);
    expect(end).toMatchObject({ signal: 9, exitCode: null, oomKilled: true });
    expect(host.log()).toContain('box/hungry.0: out of memory: killed by the kernel');
    expect(host.lithos('ps', '-C', host.master).out).toMatch(/out of memory|OOM/i);
  });
});

describe('a tree', () => {
  it('has exclusive use of its runtime folder', async () => {
    await startWith({});
    const { code, err } = host.lithos('tree', '-C', host.master);
    expect(code).toBe(1);
    expect(err).toContain(`Master pid is ${host.treePid()}. And there is alive process with that pid`);
  });

  it('leaves no cgroup when it is ended while it starts', async () => {
    host = lithosHost(self);
    host.want({ sleeper: 4 });
    // With this variable the tree does not start again in place, which would hold back signals.
    vi.stubEnv('CANTAL_PATH', join(host.dir, 'metrics'));
    onTestFinished(() => void vi.unstubAllEnvs());
    const hierarchies = ['.', ...readdirSync('/sys/fs/cgroup')];
    const places = hierarchies.map((name) => join('/sys/fs/cgroup', name, host.cgroupName));
    for (let times = 0; times < 3; times++) {
      host.launch();
      const deadline = Date.now() + 5000;
      while (!places.some((place) => existsSync(place)) && Date.now() < deadline);
      await host.endTree('SIGTERM');
      await host.gone();
    }
  });

  it('answers nobody but root, its own user and control-users', async (context) => {
    const reason = isRoot ? missingPrograms('curl') : 'needs root, to be two users';
    if (skipped(reason === null, 'tree.sock and other users', reason ?? '')) {
      host = lithosHost(self);
      context.skip();
    }
    host = lithosHost(0);
    appendFileSync(host.master, `control-users: [${nobody}]\n`);
    await host.start();
    const ask = (uid: number) =>
      spawnSync('curl', ['-s', '--unix-socket', join(host.dir, 'run', 'tree.sock'), 'http://tree/v1/status'], {
        uid,
        gid: uid,
        encoding: 'utf8',
      }).stdout;
    spawnSync('chmod', ['755', host.dir, join(host.dir, 'run')]);
    expect(JSON.parse(ask(nobody))).toMatchObject({ containers: [] });
    expect(JSON.parse(ask(nobody - 1))).toEqual({ error: `uid ${nobody - 1} may not use this` });
  });

  it('reports all errors in a master config and exits 1', () => {
    host = lithosHost(self);
    writeFileSync(host.master, 'runtime-dir: relative\nbogus: 1\n');
    const { code, err } = host.lithos('tree', '-C', host.master);
    expect(code).toBe(1);
    expect(err).toContain('master.yaml:1:');
    expect(err).toContain('master.yaml:2:');
    expect(host.lithos('tree', '-C', join(host.dir, 'absent.yaml'))).toMatchObject({ code: 1 });
    expect(existsSync(join(host.dir, 'run'))).toBe(false);
  });

  it('that is not running is named in the errors of its clients', () => {
    host = lithosHost(self);
    host.want({});
    const { code, err } = host.lithos('ps', '-C', host.master);
    expect(code).toBe(1);
    expect(err).toContain('no supervisor is running');
    const switched = host.lithos('switch', '--master', host.master, 'box', host.file({ sleeper: 1 }));
    expect(switched.code).toBe(0);
    expect(switched.err).toContain('warning: no supervisor is running');
    expect(readFileSync(host.processes, 'utf8')).toContain('sleeper');
  });
});
