// The keys that give a container what a Compose service has under Docker.
import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { totalmem } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { sealSecret } from '../../../src/lithos/secrets/secret.ts';
import { runCommand } from '../../../src/lithos/tree/run-command.ts';
import { createScanner } from '../../../src/native/scanner.ts';
import { generateKey, privateKeyText } from '../../../src/ssh/private-key.ts';
import { type LithosHost, lithosHost } from '../../support/lithos-host.ts';
import { skipped } from '../../support/skipped.ts';

const key = generateKey();
const firstId = 231_000;
const imageMode = 'image-mode: true\nuser-id: 0\ngroup-id: 0\n';
const modes = [
  ['image', imageMode],
  ['strict', ''],
];
let host: LithosHost;

function sealed(text: string): string {
  const result = sealSecret(key.line, '', text);
  if ('problem' in result) throw new Error(result.problem);
  return result.wire;
}

/** A path that ends with a slash is a folder. The content of a file is its path. */
function inImage(...paths: readonly string[]): void {
  for (const path of paths) {
    const file = join(host.dir, 'images/app', path);
    mkdirSync(path.endsWith('/') ? file : dirname(file), { recursive: true });
    if (!path.endsWith('/')) writeFileSync(file, `${path}\n`);
  }
}

interface Service {
  readonly config: string;
  readonly volumes?: Readonly<Record<string, string>>;
  readonly process?: object;
  readonly words?: readonly string[];
}

function want({ config, volumes = {}, process, words = [] }: Service): void {
  const mounts = Object.entries({ '/usr': '!Readonly /usr', ...volumes }).map(([at, each]) => `  ${at}: ${each}\n`);
  const all = JSON.stringify(['-c', 'sleep 1000; exit', ...words]);
  const program = `executable: /usr/bin/sh\narguments: ${all}\nenviron: {PATH: /usr/bin}\n`;
  host.container('probe', `${program}${config}\nvolumes:\n${mounts.join('')}`);
  writeFileSync(host.processes, JSON.stringify({ probe: { image: 'app', config: '/config/probe.yaml', ...process } }));
}

/** Returns the pid of the program. */
async function start(service: Service): Promise<number> {
  want(service);
  await host.start();
  return host.until('running', ({ containers: [each] }) => each?.phase === 'running' && each.pid);
}

/** The lines that a check prints. */
async function run(script: string, ...more: readonly string[]): Promise<readonly string[]> {
  const end = await runCommand(host.client(), 'box/probe.0', {
    words: ['sh', '-c', script, ...more],
    timeoutMs: 60_000,
  });
  if (end.kind !== 'ended') throw new Error(JSON.stringify(end));
  return end.output.trimEnd().split('\n');
}

/** For each path: `ok`, or why it cannot be written. */
function writes(...paths: readonly string[]): Promise<readonly string[]> {
  return run('for p; do (echo x > $p && echo ok) 2>&1 | sed "s/.*: //"; done', 'sh', ...paths);
}
const readOnly = 'Read-only file system';

describe.skipIf(skipped(process.getuid?.() === 0, 'the keys for services', 'needs root'))('a container', () => {
  beforeEach(() => {
    host = lithosHost(0);
    host.allowImageMode();
    writeFileSync(join(host.dir, 'key'), privateKeyText(key), { mode: 0o600 });
    chmodSync(host.dir, 0o755);
    host.sandbox(`secrets-private-key: ${host.dir}/key\nallow-environ: true\nallow-exec: true\n`);
    host.sandbox(`volumes-dir: ${host.dir}/volumes\n`);
  });
  afterEach(() => host.remove());

  it.each(modes)('in the %s mode has secret files and words, which are stored nowhere', async (mode, config) => {
    inImage('run/', 'data/', 'app/key');
    const certificate = 'hunter2-'.repeat(2048);
    const files = {
      '/run/secrets/binary': { sealed: sealed('AP8K'), base64: true, mode: '0o440', user: 1000, group: 8 },
      '/data/a/b/empty': { sealed: sealed('') },
      '/app/key': { sealed: sealed(certificate) },
      ...(mode === 'image' && { '/app/new/key': { sealed: sealed('1') }, '/no/parents': { sealed: sealed('22') } }),
    };
    const pid = await start({
      config: `${config}read-only-root: true\nread-only-paths: [/app]`,
      volumes: { '/run': '!Tmpfs {}', '/data': '!Persistent /volumes/data' },
      process: { 'secret-files': files, 'secret-words': { '@{word}': sealed('hunter2 @{lithos:name}') } },
      words: ['@{word}', 'other'],
    });
    expect(await run('od -An -tx1 /run/secrets/binary; cat /app/key | wc -c')).toEqual([' 00 ff 0a', '16384']);
    if (mode === 'image') {
      expect(await run('stat -c "%u:%g %a %s" "$@"', 'sh', ...Object.keys(files))).toEqual([
        '1000:8 440 3',
        '0:0 444 0',
        '0:0 444 16384',
        '0:0 444 1',
        '0:0 444 2',
      ]);
      expect(await writes(...Object.keys(files))).toEqual(Object.keys(files).map(() => readOnly));
    }
    expect(readFileSync(`/proc/${pid}/cmdline`, 'utf8')).toContain('\0hunter2 @{lithos:name}\0other\0');
    expect(await run('echo "$0"; grep locks /proc/self/limits', '@{word}')).toEqual([
      'hunter2 @{lithos:name}',
      expect.stringContaining('2147483629'),
    ]);
    const scanner = createScanner();
    scanner.scanOnce();
    expect(scanner.processes().find((row) => row.pid === pid)?.cmdline).toBe('sh');
    const stored = readdirSync(host.dir).filter((name) => ['run', 'log', 'volumes'].includes(name));
    const texts = execFileSync('find', [...stored, '-type', 'f', '-exec', 'cat', '{}', '+'], { cwd: host.dir });
    expect(`${texts}${JSON.stringify(await host.status())}`).not.toMatch(/hunter2|68756e74657232/);
  });

  it.each(modes)('in the %s mode has mounts inside each other', async (_, config) => {
    inImage('app/main', 'app/uploads/', 'www/content/plugin', 'db/data/', 'again/', 'part/', 'ro/inner/', 'tmp/a/');
    await start({
      config: `${config}read-only-paths: [/www/content/plugin, /app]`,
      volumes: {
        '/db/data': '!Persistent /volumes/inner',
        '/db': '!Persistent /volumes/outer',
        '/app/uploads': '!Persistent /volumes/uploads',
        '/again': '!Persistent { path: /volumes/uploads, read-only: true }',
        '/part': '!Persistent { path: /volumes/uploads, subpath: a/b }',
        '/www': '!Persistent /volumes/www',
        '/ro': '!Persistent { path: /volumes/ro, read-only: true }',
        '/ro/inner': '!Tmpfs { exec: false, user: 1000, group: 8, mode: 0o750 }',
        '/tmp': '!Tmpfs { exec: true }',
        '/tmp/a': '!Persistent /volumes/tmp',
      },
    });
    const open = ['/db/x', '/db/data/y', '/app/uploads/z', '/part/p', '/www/x', '/ro/inner/x', '/tmp/a/x'];
    const closed = ['/app/new', '/again/new', '/ro/new'];
    expect(await writes(...open, ...closed)).toEqual([...open.map(() => 'ok'), ...closed.map(() => readOnly)]);
    expect(
      await run('cat /www/content/plugin; ls /again /again/a/b; stat -c "%u:%g %a" /ro/inner /www/content'),
    ).toEqual(['www/content/plugin', '/again:', 'a', 'z', '', '/again/a/b:', 'p', '1000:8 750', '0:0 755']);
    const options = (path: string) => `grep ' ${path} ' /proc/mounts | cut -d ' ' -f 4`;
    expect(await run(['/www/content/plugin', '/tmp', '/ro/inner'].map(options).join(';'))).toEqual([
      expect.stringMatching(/^ro,/),
      expect.not.stringContaining('noexec'),
      expect.stringContaining('noexec'),
    ]);
    expect(readdirSync(join(host.dir, 'volumes/inner'))).toEqual(['y']);
    expect(statSync(join(host.dir, 'volumes/outer/data')).uid).toBe(firstId);
  });

  it('cannot make lithos create or cover anything outside by a link in its volume', async () => {
    inImage('data/');
    const [volume, outside] = [join(host.dir, 'volumes/data'), join(host.dir, 'outside')];
    mkdirSync(volume, { recursive: true });
    mkdirSync(outside);
    for (const path of [volume, outside]) chownSync(path, firstId, firstId);
    symlinkSync(outside, join(volume, 'absolute'));
    symlinkSync('../../../../../../up', join(volume, 'relative'));
    const volumes = {
      '/data': '!Persistent /volumes/data',
      '/data/absolute/a': '!Tmpfs {}',
      '/data/relative': '!Tmpfs {}',
    };
    await start({ config: imageMode, volumes });
    expect(await run(`stat -f -c %T ${outside}/a /up`)).toEqual(['tmpfs', 'tmpfs']);
    expect([readdirSync(outside), existsSync('/up')]).toEqual([[], false]);
    for (const [index, target] of ['/', '/proc/sys'].entries()) {
      await run(`ln -sfn ${target} /data/link${index}`);
    }
    for (const link of ['/data/link0', '/data/link1']) {
      await host.endTree('SIGTERM');
      want({ config: imageMode, volumes: { ...volumes, [link]: '!Tmpfs {}' } });
      await host.start();
      await host.until('the refusal', () => host.log().includes(`make mount point: symbolic link: ${link}`));
    }
  });

  it('with a read-only root keeps the image mode', async () => {
    inImage('data/');
    await start({ config: `${imageMode}read-only-root: true`, volumes: { '/data': '!Persistent /volumes/data' } });
    expect(await writes('/new', '/etc/new', '/dev/shm/x', '/data/x')).toEqual([readOnly, readOnly, 'ok', 'ok']);
    expect(await run('chown 7 /data/x; stat -c %u /data/x /config')).toEqual(['7', '0']);
  });

  it.each(modes)('in the %s mode has its limits and names', async (mode, config) => {
    const limits = {
      nofile: [100, -1],
      rtprio: [99, 99],
      nproc: [30, 40],
      stack: [2 ** 24, 2 ** 25],
      memlock: [-1, -1],
    };
    const rlimits = Object.fromEntries(Object.entries(limits).map(([name, [soft, hard]]) => [name, { soft, hard }]));
    if (mode === 'strict') inImage('etc/hostname');
    const pid = await start({
      config: `${config}rlimits: ${JSON.stringify(rlimits)}\nhostname: Rabbit_1.example\nmemory-limit: ${2 ** 50}
extra-hosts: { api: [192.0.2.1, "2001:db8::1"] }`,
      volumes: { '/tmp': `!Tmpfs { size: ${2 ** 50} }` },
    });
    const own = readFileSync(`/proc/${pid}/limits`, 'utf8');
    expect(own).toMatch(
      /stack size +16777216 +33554432.*processes +30 +40 .*files +100 +\d+ .*realtime priority +0 +0/s,
    );
    expect((await run('cat /proc/self/limits')).join('\n')).toBe(own.trimEnd());
    expect(host.log()).toMatch(/rlimits.nofile is lowered to \d+.*rlimits.rtprio is lowered to 0/s);
    expect(
      await run('uname -n; cat /etc/hostname; echo $HOSTNAME; head -1 /etc/hosts; grep -w api /etc/hosts'),
    ).toEqual([
      ...Array(3).fill('Rabbit_1.example'),
      expect.stringMatching(/^\S+ Rabbit_1.example Rabbit_1$/),
      '192.0.2.1 api',
      '2001:db8::1 api',
    ]);
    expect(await run(`cat /proc/self/oom_score_adj`)).toEqual(['500']);
    expect(readFileSync(`/proc/${pid}/oom_score_adj`, 'utf8')).toBe('500\n');
    for (const blocks of await run(`stat -f -c "%b %S" /tmp ${mode === 'image' ? '/' : ''}`)) {
      const [count = 0, size = 0] = blocks.split(' ').map(Number);
      expect((count * size) / totalmem()).toBeCloseTo(0.5, 1);
    }
  });
});
