import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { appendFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ContainerStatus } from '../../src/lithos/tree/status.ts';
import { packageRoot } from '../../src/native/load.ts';
import { missingPrograms, skipped } from '../support/skipped.ts';
import { type WholeNodes, wholeNodes } from './whole-nodes.ts';

const reason = process.getuid?.() === 0 ? missingPrograms('ip', 'nsenter', 'curl') : 'network namespaces need root';
const prefix = `op${process.pid % 100_000}`;
const program = join(packageRoot(), 'bin', 'stellwerk.js');

interface Ended {
  readonly code: number | null;
  readonly out: string;
  readonly err: string;
}

describe.skipIf(skipped(reason === null, 'commands for the containers of two hosts', reason ?? ''))(
  'commands for the containers of two hosts',
  () => {
    let nodes: WholeNodes;

    const stellwerk = (on: number, ...words: readonly string[]): ChildProcessWithoutNullStreams =>
      spawn('nsenter', [
        `--net=/run/netns/${prefix}-${on}`,
        ...[
          process.execPath,
          program,
          ...words.slice(0, 1),
          '--token-file',
          join(nodes.dir, 'token'),
          ...words.slice(1),
        ],
      ]);

    const ended = (child: ChildProcessWithoutNullStreams): Promise<Ended> =>
      new Promise((resolve) => {
        let [out, err] = ['', ''];
        child.stdout.on('data', (chunk: Buffer) => {
          out += chunk.toString();
        });
        child.stderr.on('data', (chunk: Buffer) => {
          err += chunk.toString();
        });
        child.on('close', (code) => resolve({ code, out, err }));
      });

    const containers = async (on: number): Promise<ReadonlyMap<string, ContainerStatus>> =>
      new Map((await nodes.tree(on)).containers.map((each) => [each.name, each]));

    const until = async (what: string, look: () => Promise<boolean>): Promise<void> => {
      for (const end = Date.now() + 60_000; !(await look().catch(() => false)); await sleep(100)) {
        if (Date.now() > end) throw new Error(`never: ${what}`);
      }
    };

    const allRun = async (): Promise<boolean> => {
      const { nodes: seen } = await nodes.overview(1);
      const all = seen.flatMap((each) => (each.reachable ? each.containers : []));
      return all.length === 5 && all.every(({ phase }) => phase === 'running');
    };

    beforeAll(async () => {
      nodes = wholeNodes({
        count: 2,
        prefix,
        sandboxes: ['box'],
        agentOptions: [],
        image(root) {
          const container = (name: string, text: string): void =>
            writeFileSync(
              join(root, 'config', `${name}.yaml`),
              `${text}volumes: { /usr: !Readonly /usr, /node: !Readonly /node, /tmp: !Tmpfs { size: 1Mi } }\n`,
            );
          container('sleeper', 'executable: /usr/bin/sleep\narguments: ["100000"]\nrestart-timeout: 0.2\n');
          container(
            'picky',
            'executable: /usr/bin/sh\narguments: [-c, "test ! -e /node/broken && exec sleep 100000; exit 3"]\nrestart-timeout: 0.2\n',
          );
        },
      });
      mkdirSync(join(nodes.configDir, 'scheduler', 'v1'), { recursive: true });
      writeFileSync(
        join(nodes.configDir, 'scheduler', 'v1', 'main.lua'),
        'return { scheduler = function() return "{}", "" end }\n',
      );
      const entry = (name: string, count: number): string =>
        `${name}: { image: app, config: /config/${name}.yaml, instances: ${count} }\n`;
      const processes = (number: number): string => join(nodes.dir, nodes.name(number), 'lithos/processes/box.yaml');
      writeFileSync(processes(1), entry('sleeper', 1));
      writeFileSync(processes(2), entry('sleeper', 2) + entry('picky', 2));
      appendFileSync(join(nodes.dir, nodes.name(2), 'lithos/sandboxes/box.yaml'), 'allow-exec: true\n');
      await Promise.all([nodes.boot(1), nodes.boot(2)]);
      await until('all run', allRun);
    });
    afterAll(() => nodes?.stop());

    it('restart all instances, one after the other', async () => {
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
        const { body } = await nodes.get(number, '/v1/audit');
        const { entries } = body as { entries: readonly { path: string; principal: string; status: number }[] };
        expect(entries).toContainEqual(
          expect.objectContaining({ path: '/v1/restart/box/sleeper.0', principal: 'token', status: 200 }),
        );
      }
    });

    it('restart only those of one host, all at once if wanted', async () => {
      const before = [await containers(1), await containers(2)];
      const { code, out } = await ended(stellwerk(1, 'restart', 'box/sleeper', '--host', 'n2', '--all-at-once'));
      expect([code, out.match(/runs again/g)?.length]).toEqual([0, 2]);
      expect(out).toMatch(/restarting\n.*restarting\n/);
      const after = [await containers(1), await containers(2)];
      const pids = (which: (typeof before)[number] | undefined) => which?.get('box/sleeper.0')?.pid;
      expect(pids(after[0])).toBe(pids(before[0]));
      expect(pids(after[1])).not.toBe(pids(before[1]));
    });

    it('stop at the first that does not come back', async () => {
      const flag = join(nodes.stateDir(2), 'broken');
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
      short.stdin.end('hello');
      expect(await ended(short)).toEqual({ code: 0, out: 'hello', err: '' });
      const bytes = randomBytes(1024 * 1024);
      const child = exec('cat');
      const hash = createHash('sha256');
      child.stdout.on('data', (chunk: Buffer) => hash.update(chunk));
      child.stdin.end(bytes);
      expect((await ended(child)).code).toBe(0);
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
      await until('it runs', async () => (await processes()).includes('sleep 4321'));
      interrupted.kill('SIGINT');
      expect(await ended(interrupted)).toMatchObject({ code: 130, err: '' });
      const killed = exec('sh', '-c', 'trap "" HUP; sleep 5432; true');
      await until('it runs', async () => (await processes()).includes('sleep 5432'));
      killed.kill('SIGKILL');
      await until('it has ended', async () => !(await processes()).includes('sleep 5432'));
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
      const { body } = await nodes.get(2, '/v1/audit');
      const { entries } = body as { entries: readonly object[] };
      expect(entries).toContainEqual(
        expect.objectContaining({ path: '/v1/exec/box/sleeper.0', principal: 'token', command: 'id -u' }),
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
      expect((await nodes.post(1, '/v1/restart/box/nobody.0', {})).status).toBe(404);
      expect(await nodes.post(1, '/v1/restart/box/sleeper.0', {})).toMatchObject({
        status: 409,
        body: { error: 'box/sleeper.0 is on n1, n2: choose one with ?host=' },
      });
    });
  },
);
