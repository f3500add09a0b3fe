import { createHash, randomBytes } from 'node:crypto';
import { appendFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ContainerStatus } from '../../../src/lithos/tree/status.ts';
import { Cluster, hostsObstacle } from '../../support/cluster/cluster.ts';
import { installSandboxes } from '../../support/cluster/sandboxes.ts';
import type { Running } from '../../support/running.ts';
import { skipped } from '../../support/skipped.ts';
import { story } from '../../support/story.ts';

const reason = hostsObstacle();
const container = (text: string): string =>
  `${text}restart-timeout: 0.2\nvolumes: { /usr: !Readonly /usr, /node: !Readonly /node, /tmp: !Tmpfs { size: 1Mi } }\n`;
const image = {
  'config/sleeper.yaml': container('executable: /usr/bin/sleep\narguments: ["100000"]\n'),
  'config/picky.yaml': container(
    'executable: /usr/bin/sh\narguments: [-c, "test ! -e /node/broken && exec sleep 100000; exit 3"]\n',
  ),
};

describe.skipIf(skipped(reason === null, 'commands for the containers of two hosts', reason ?? ''))(
  'commands for the containers of two hosts',
  () => {
    let cluster: Cluster;

    const stellwerk = (on: number, ...words: readonly string[]) => cluster.host(on).run(words, null);
    const ended = async (running: Running) => {
      const { code, stdout, stderr } = await running;
      return { code, out: stdout, err: stderr };
    };

    const containers = async (on: number): Promise<ReadonlyMap<string, ContainerStatus>> =>
      new Map((await cluster.host(on).tree.status()).containers.map((each) => [each.name, each]));

    const allRun = async (): Promise<boolean> => {
      const { nodes: seen } = await cluster.host(1).overview();
      const all = seen.flatMap((each) => (each.reachable ? each.containers : []));
      return all.length === 5 && all.every(({ phase }) => phase === 'running');
    };

    beforeAll(async () => {
      cluster = new Cluster(2);
      installSandboxes(cluster, { sandboxes: ['box'], image });
      mkdirSync(join(cluster.configDir, 'scheduler', 'v1'), { recursive: true });
      writeFileSync(
        join(cluster.configDir, 'scheduler', 'v1', 'main.lua'),
        'return { scheduler = function() return "{}", "" end }\n',
      );
      const entry = (name: string, count: number): string =>
        `${name}: { image: app, config: /config/${name}.yaml, instances: ${count} }\n`;
      const processes = (number: number): string => cluster.host(number).path('lithos/processes/box.yaml');
      writeFileSync(processes(1), entry('sleeper', 1));
      writeFileSync(processes(2), entry('sleeper', 2) + entry('picky', 2));
      appendFileSync(cluster.host(2).path('lithos/sandboxes/box.yaml'), 'allow-exec: true\n');
      await cluster.switchOn();
      await cluster.until('all run', allRun);
    });
    afterAll(() => cluster?.stop());

    const step = story();

    step('restart all instances, one after the other', async () => {
      const before = [await containers(1), await containers(2)];
      const { code, out, err } = await ended(stellwerk(1, 'restart', 'box/sleeper'));
      expect([code, err]).toEqual([0, '']);
      const steps = out.trim().split('\n');
      const begin = ['box/sleeper.0 on n1', 'box/sleeper.0 on n2', 'box/sleeper.1 on n2'];
      expect(steps.map((line) => line.replace(/ \(.*/, ''))).toEqual(
        begin.flatMap((who) => [`${who}: restarting`, `${who}: runs again`]),
      );
      const after = [await containers(1), await containers(2)];
      for (const [index, old] of before.entries()) {
        for (const [name, { pid }] of old) {
          expect(after[index]?.get(name)?.pid === pid, name).toBe(!name.includes('sleeper'));
        }
      }
      // Both agents log the user: the one that received the request and the one that executed it.
      for (const number of [1, 2]) {
        const { value: body } = await cluster.host(number).api.get('/v1/audit');
        const { entries } = body as { entries: readonly { path: string; principal: string; status: number }[] };
        expect(entries).toContainEqual(
          expect.objectContaining({ path: '/v1/restart/box/sleeper.0', principal: 'root', status: 200 }),
        );
      }
    });

    step('restart only those of one host, all at once if wanted', async () => {
      const before = [await containers(1), await containers(2)];
      const { code, out } = await ended(stellwerk(1, 'restart', 'box/sleeper', '--host', 'n2', '--all-at-once'));
      expect([code, out.match(/runs again/g)?.length]).toEqual([0, 2]);
      expect(out).toMatch(/restarting\n.*restarting\n/);
      const after = [await containers(1), await containers(2)];
      const pids = (which: (typeof before)[number] | undefined) => which?.get('box/sleeper.0')?.pid;
      expect(pids(after[0])).toBe(pids(before[0]));
      expect(pids(after[1])).not.toBe(pids(before[1]));
    });

    step('stop at the first that does not come back', async () => {
      const flag = cluster.host(2).path('state/broken');
      const before = await containers(2);
      writeFileSync(flag, '');
      const { code, out, err } = await ended(stellwerk(1, 'restart', 'box/picky'));
      expect(code).toBe(1);
      expect(out).toContain('box/picky.0 on n2: did not come back: its program has ended again: exit code 3');
      expect(err).toContain('stopped; not restarted: 1 of 2');
      expect((await containers(2)).get('box/picky.1')?.pid).toBe(before.get('box/picky.1')?.pid);
    });

    const exec = (...words: readonly string[]) => stellwerk(1, 'exec', 'box/sleeper.0', '--host', 'n2', ...words);

    it('run a program with everything that the container has, and nothing more', async () => {
      const script = `
        for space in cgroup ipc mnt net pid user uts; do
          test "$(readlink /proc/self/ns/$space)" = "$(readlink /proc/2/ns/$space)" || echo "other $space"
        done
        test "$(cat /proc/self/cgroup)" = "$(cat /proc/2/cgroup)" || echo "other cgroup"
        test "$(cat /proc/self/limits)" = "$(cat /proc/2/limits)" || echo "other limits"
        fields='^(Uid|Gid|Groups|Cap|NoNewPrivs|Seccomp)'
        test "$(grep -E "$fields" /proc/self/status)" = "$(grep -E "$fields" /proc/2/status)" || echo "other rights"
        id -u; ls /proc/self/fd | wc -l; unshare -U true 2> /dev/null || echo "no new namespace"
        echo problem >&2; exit 9`;
      // ls has its own folder open, and its output is a pipe.
      expect(await ended(exec('sh', '-c', script))).toEqual({
        code: 9,
        out: '1000\n4\nno new namespace\n',
        err: 'problem\n',
      });
      const { out } = await ended(exec('cat', '/proc/self/environ', '/proc/2/environ'));
      expect(out.length).toBeGreaterThan(10);
      expect(out.slice(0, out.length / 2)).toBe(out.slice(out.length / 2));
    });

    it('pass input and output on unchanged, however much there is', async () => {
      const short = exec('cat');
      short.child.stdin?.end('hello');
      expect(await ended(short)).toEqual({ code: 0, out: 'hello', err: '' });
      const bytes = randomBytes(1024 * 1024);
      const long = exec('cat');
      const hash = createHash('sha256');
      long.child.stdout?.setEncoding('latin1').on('data', (text: string) => hash.update(text, 'latin1'));
      long.child.stdin?.end(bytes);
      expect((await long).code).toBe(0);
      expect(hash.digest('hex')).toBe(createHash('sha256').update(bytes).digest('hex'));
    });

    it('give a program a terminal', async () => {
      const script = 'tty; stty size; echo $TERM; test -w $(tty) && : > $(tty) && echo own; sleep 0 & wait; echo end';
      const { code, out } = await ended(exec('-t', 'sh', '-c', script));
      expect([code, out.replaceAll('\r', '')]).toEqual([
        0,
        expect.stringMatching(/^\/dev\/pts\/\d+\n24 80\n\w+.*\nown\nend\n$/),
      ]);
    });

    /** The command lines of the processes in the container. */
    const processes = async (): Promise<string> =>
      (await ended(exec('sh', '-c', 'cat /proc/[0-9]*/cmdline 2> /dev/null | tr "\\0" " "'))).out;

    it('pass signals on, and end the program with the command', async () => {
      const interrupted = exec('sleep', '4321');
      await cluster.until('it runs', async () => (await processes()).includes('sleep 4321'));
      interrupted.child.kill('SIGINT');
      expect(await ended(interrupted)).toMatchObject({ code: 130, err: '' });
      const killed = exec('sh', '-c', 'trap "" HUP; sleep 5432; true');
      await cluster.until('it runs', async () => (await processes()).includes('sleep 5432'));
      killed.child.kill('SIGKILL');
      await cluster.until('it has ended', async () => !(await processes()).includes('sleep 5432'));
      expect((await containers(2)).get('box/sleeper.0')?.phase).toBe('running');
    });

    it('run nothing where the sandbox does not allow it, and say why a program does not start', async () => {
      const refused = await ended(stellwerk(2, 'exec', 'box/sleeper.0', '--host', 'n1', 'id'));
      expect(refused).toMatchObject({ code: 124, out: '' });
      expect(refused.err).toContain('sandboxes/box.yaml does not allow it (allow-exec: true)');
      expect(await ended(exec('nothing'))).toEqual({
        code: 124,
        out: '',
        err: 'stellwerk exec: execute: execve: nothing: No such file or directory\n',
      });
      const ambiguous = await ended(stellwerk(1, 'exec', 'box/sleeper.0', 'id'));
      expect(ambiguous).toMatchObject({ code: 124, err: expect.stringContaining('runs on n1, n2: choose a host') });
      const any = await ended(stellwerk(1, 'exec', 'box/sleeper', '--host', 'n2', 'id', '-u'));
      expect(any).toMatchObject({ code: 0, out: '1000\n' });
      const { value: body } = await cluster.host(2).api.get('/v1/audit');
      const { entries } = body as { entries: readonly object[] };
      expect(entries).toContainEqual(
        expect.objectContaining({ path: '/v1/exec/box/sleeper.0', principal: 'root', command: 'id -u' }),
      );
    });

    it('say what is wrong with a request', async () => {
      const said = async (...words: readonly string[]): Promise<readonly [number | null, string]> => {
        const { code, err } = await ended(stellwerk(1, ...words));
        return [code, err];
      };
      expect(await said('restart', 'box/nobody')).toEqual([
        1,
        'stellwerk restart: no container matches box/nobody on any host\n',
      ]);
      expect(await said('restart', 'box', '--host', 'n9')).toEqual([1, 'stellwerk restart: there is no host n9\n']);
      expect((await said('restart', 'box/../x'))[0]).toBe(2);
      expect((await cluster.host(1).api.post('/v1/restart/box/nobody.0', {})).status).toBe(404);
      expect(await cluster.host(1).api.post('/v1/restart/box/sleeper.0', {})).toMatchObject({
        status: 409,
        value: { error: 'box/sleeper.0 is on n1, n2: choose one with ?host=' },
      });
    });
  },
);
