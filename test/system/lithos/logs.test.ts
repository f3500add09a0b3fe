import { spawn } from 'node:child_process';
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, describe, expect, it } from 'vitest';
import { knotProgram } from '../../../src/lithos/instance/knots.ts';
import { identityOf, type LithosHost, lithosHost, lives } from '../../support/lithos-host.ts';
import { until } from '../../support/until.ts';

let host: LithosHost;
afterEach(() => host.remove());

const counter = `executable: /usr/bin/sh
arguments: [-c, 'n=0; while :; do n=$((n+1)); echo "$LITHOS_NAME $n"; [ $((n % 200)) = 0 ] && sleep 0.02; done']
environ: { PATH: /usr/bin }
`;
const files = (): string => join(host.dir, 'log', 'stdio');
const read = (name: string): string => readFileSync(join(files(), name), 'utf8');
const sizes = (folder: string): number[] =>
  readdirSync(folder, { withFileTypes: true }).flatMap((each) =>
    each.isFile() ? [statSync(join(folder, each.name)).size] : [],
  );

describe('the output of containers', () => {
  it('goes to each instance log with timestamps, and unchanged to the sandbox log', async () => {
    host = lithosHost(process.getuid?.() ?? 0);
    host.container('speaker', "executable: /usr/bin/sh\narguments: [-c, 'echo hello; echo; exec sleep 1000']\n");
    host.want({ speaker: 2 });
    await host.start();
    await until(() => host.output().split('hello\n').length === 3, { what: 'both' });
    expect(host.output()).toMatch(/^\S+Z: ----- Starting box\/speaker\.\d -----$/m);
    for (const number of [0, 1]) {
      await until(() => read(`box/speaker.${number}.log`).includes('hello\n'), { what: 'its line' });
      const lines = read(`box/speaker.${number}.log`).split('\n');
      for (const line of lines.slice(0, -1)) expect(line).toMatch(/^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z /);
      expect(lines.map((line) => line.slice(25))).toEqual([
        `----- Starting box/speaker.${number} -----`,
        'hello',
        '',
        '',
      ]);
    }
    const plan = readFileSync(join(host.dir, 'run/state/box/speaker.0/plan'), 'utf8').split('\0');
    expect(plan[plan.indexOf('output-most-bytes') + 1]).toBe(String(10 * 1024 * 1024));
  });

  it('stays below the limit and has no gaps', async () => {
    host = lithosHost(process.getuid?.() ?? 0);
    appendFileSync(host.master, 'stdio-log-size: 20000\nstdio-log-files: 3\n');
    host.container('counter', counter);
    host.want({ counter: 2 });
    await host.start();
    const own = join(files(), 'box');
    await until(() => existsSync(join(own, 'counter.0.log.3')) && existsSync(join(files(), 'box.log.3')), {
      what: 'the oldest',
    });
    await sleep(500);
    await host.endTree('SIGTERM');
    // A read of the pipe has at most 8 KiB.
    expect(Math.max(...sizes(own), ...sizes(files()))).toBeLessThan(20_000 + 8192);
    expect(sizes(own).length).toBeLessThanOrEqual(8);
    expect(sizes(files()).length).toBeLessThanOrEqual(4);
    const numbers = ['.3', '.2', '.1', '']
      .flatMap((suffix) => read(`box/counter.1.log${suffix}`).split('\n'))
      .flatMap((line) => / box\/counter\.1 (\d+)$/.exec(line)?.[1] ?? [])
      .map(Number);
    expect(numbers.length).toBeGreaterThan(1000);
    expect(numbers).toEqual(numbers.map((_, index) => (numbers[0] ?? 0) + index));
  });

  it('is limited in the logs of instances even if the others have no limit', async () => {
    host = lithosHost(process.getuid?.() ?? 0);
    appendFileSync(host.master, 'stdio-log-size: null\n');
    host.container(
      'loud',
      `executable: /usr/bin/sh
arguments: [-c, 'head -c 11000000 /dev/zero | tr "\\0" x | fold -w 1000; while :; do sleep 0.1; echo; echo more; done']
environ: { PATH: /usr/bin }
`,
    );
    host.want({ loud: 1 });
    await host.start();
    await until(() => existsSync(join(files(), 'box/loud.0.log.1')), { what: 'an old file' });
    await until(() => existsSync(join(files(), 'box/loud.0.log')) && / more$/m.test(read('box/loud.0.log')), {
      what: 'a new one',
    });
    expect(existsSync(join(files(), 'box.log.1'))).toBe(false);
    expect(statSync(join(files(), 'box.log')).size).toBeGreaterThan(11_000_000);
  });

  it('does not need a log of the instance', async () => {
    host = lithosHost(process.getuid?.() ?? 0);
    mkdirSync(files(), { recursive: true });
    writeFileSync(join(files(), 'box'), 'a file in the place of the folder');
    host.container('speaker', "executable: /usr/bin/sh\narguments: [-c, 'echo hello; exec sleep 1000']\n");
    host.want({ speaker: 1 });
    await host.start();
    await until(() => host.output().includes('hello\n'), { what: 'its line' });
    expect(host.log()).toMatch(/box\/speaker\.0: open instance log: .*box\/speaker\.0\.log/);
  });

  it('is also limited for a container started by version 0.1.0, which keeps running', async () => {
    host = lithosHost(process.getuid?.() ?? 0);
    appendFileSync(host.master, 'stdio-log-files: 1\n');
    host.container('counter', counter);
    host.want({ counter: 1 });
    await host.start();
    await host.until('running', ({ containers }) => containers[0]?.phase === 'running');
    const before = await host.running();
    await host.endTree('SIGUSR2');
    const counting = before.get('box/counter.0')!;
    process.kill(counting.knotPid!, 'SIGKILL');
    await until(() => !lives(counting));
    // As that version writes it: without a log of the instance and without a limit.
    const state = join(host.dir, 'run/state/box/counter.0');
    const words = readFileSync(join(state, 'plan'), 'utf8').split('\0');
    const at = words.indexOf('instance-log');
    expect(words.slice(at, at + 6).filter((_, index) => index % 2 === 0)).toEqual([
      ...['instance-log', 'output-most-bytes', 'output-files'],
    ]);
    words.splice(at, 6);
    writeFileSync(join(state, 'plan'), words.join('\0'));
    const log = openSync(join(host.dir, 'log/box.log'), 'a');
    const knot = spawn(knotProgram(), ['--plan', join(state, 'plan')], { stdio: ['ignore', log, log], detached: true });
    knot.unref();
    await until(() => existsSync(join(state, 'status')) && host.output().includes('counter.0 5'), {
      what: 'its status',
    });
    writeFileSync(
      host.master,
      readFileSync(host.master, 'utf8').replace('log-files: 1', 'log-files: 1\nstdio-log-size: 30000'),
    );
    await host.start();
    const adopted = await host.until(
      'adopted',
      ({ containers }) => containers[0]?.phase === 'running' && containers[0],
    );
    expect(adopted).toMatchObject({ adopted: true, knotPid: knot.pid });
    await until(() => existsSync(join(files(), 'box.log.1')), { what: 'a new file' });
    await until(() => existsSync(join(files(), 'box.log')) && host.output().includes('box/counter.0'), {
      what: 'lines in it',
    });
    expect(identityOf((await host.running()).get('box/counter.0') ?? adopted)).toBe(identityOf(adopted));
  });
});
