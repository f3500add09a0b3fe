import { execFileSync, spawnSync } from 'node:child_process';
import { chmodSync, chownSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { mountedNames } from '../../../src/sync/placer/folders.ts';
import { type LithosHost, lithosHost, lives } from '../../support/lithos-host.ts';
import { skipped } from '../../support/skipped.ts';
import { until } from '../../support/until.ts';

let host: LithosHost;
let image = '';

function want(script: string, more = ''): void {
  const program = `executable: /usr/bin/sh\narguments: [-c, ${JSON.stringify(script)}]\nenviron: {PATH: /usr/bin}`;
  host.container('probe', `${program}\nimage-mode: true\nuser-id: 0\ngroup-id: 0\nrestart-timeout: 0.1\n${more}`);
  host.want({ probe: 1 });
}

/** The output of the first run that ends with `end`. */
async function outputOf(script: string, more = ''): Promise<string> {
  want(`${script}; echo end; exec sleep 1000`, more);
  await host.start();
  await host.until('the end of the script', () => host.output().includes('end\n'));
  return /-----\n(.*?)end\n/s.exec(host.output())?.[1] ?? '';
}

const running = () => host.until('running', ({ containers: [each] }) => each?.phase === 'running' && each);

describe.skipIf(skipped(process.getuid?.() === 0, 'the image mode', 'needs root'))('the image mode', () => {
  beforeEach(() => {
    host = lithosHost(0);
    host.allowImageMode();
    image = join(host.dir, 'images', 'app');
    mkdirSync(join(image, 'home'), 0o700);
    writeFileSync(join(image, 'home', 'large'), Buffer.alloc(4 << 20, 1), { mode: 0o640 });
    for (const path of ['home', 'home/large']) chownSync(join(image, path), 7, 8);
    chmodSync(image, 0o700);
  });
  afterEach(() => host.remove());

  it.each(['maps', 'cannot map'])('has the owners of the image on a file system that %s ids', async (kind) => {
    if (kind === 'cannot map') {
      const [images, copy] = [join(host.dir, 'images'), join(host.dir, 'copy')];
      execFileSync('cp', ['-a', images, copy]);
      execFileSync('mount', ['-t', 'ramfs', 'none', images]);
      execFileSync('cp', ['-a', `${copy}/.`, images]);
      const { remove } = host;
      host.remove = () => {
        spawnSync('umount', ['-l', images]);
        return remove();
      };
    }
    // A change of the owner must not copy the file, which is larger than the overlay.
    const script = 'stat -c "%u:%g %a" / /home /home/large; chown -R 9 /home; mv /home /moved; stat -c %u /moved/large';
    expect(await outputOf(script, 'overlay-size: 1Mi\n')).toBe('0:0 755\n7:8 700\n7:8 640\n9\n');
    expect(statSync(join(image, 'home', 'large')).uid).toBe(7);
    if (kind === 'cannot map') expect(host.log()).toContain('starts slowly');
  });

  it('limits the changes to the root, and discards them at each start', async () => {
    want('ls /mark; touch /mark; head -c 2M /dev/zero > /large; echo end', 'overlay-size: 1Mi\n');
    await host.start();
    await host.until('two runs', () => host.output().split('end\n').length > 2);
    expect(host.output()).toMatch(/(?:cannot access '\/mark'.*?No space left on device.*?){2}/s);
  });

  it('gives root ten capabilities, and other users none', async () => {
    const sets = 'grep -E "^(Cap|NoNew|Seccomp:)" /proc/self/status | cut -f2 | tr "\\n" " "; echo';
    const [all, none] = ['00000000000405fb', '0000000000000000'];
    const script = `${sets}; setpriv --reuid 7 --regid 8 --clear-groups sh -c '${sets}'; id -G`;
    expect((await outputOf(script, 'supplementary-groups: [44]\n')).split('\n')).toEqual([
      `${none} ${all} ${all} ${all} ${none} 1 2 `,
      `${none} ${none} ${none} ${all} ${none} 1 2 `,
      '0 44',
      '',
    ]);
  });

  it.each([
    ['', 1],
    ['init: true\n', 2],
  ])('with %j starts the program as process %i, in its own session', async (more, pid) => {
    expect(await outputOf('cut -d " " -f 1,5,6 /proc/$$/stat', more)).toBe(`${pid} ${pid} ${pid}\n`);
  });

  it('ends a program that has changed its user together with its knot', async () => {
    want('exec setpriv --reuid 7 --regid 8 --clear-groups sh -c "echo changed; exec sleep 1000"');
    await host.start();
    const container = await running();
    await host.until('the change', () => host.output().includes('changed'));
    await host.endTree('SIGKILL');
    process.kill(container.knotPid!, 'SIGKILL');
    await until(() => !lives(container), { what: 'the program ends' });
  });

  const waiting =
    'import signal as s; s.signal(2, s.SIG_DFL); s.pthread_sigmask(0, [2]); print("end", flush=True); s.sigwait([2]); print("clean")';
  it.each([
    ['has a handler', 'trap "echo clean; exit" INT; echo end; while :; do sleep 0.05; done', /clean\n.*exit code 0/],
    ['waits for the signal', `exec python3 -c '${waiting}'`, /clean\n.*exit code 0/],
    ['has no handler', 'true', /end\n.*ended by signal 2/],
  ])('stops a process 1 that %s without a timeout', async (_, script, end) => {
    await outputOf(script, 'stop-signal: SIGINT\nkill-timeout: 600\n');
    await host.endTree('SIGTERM');
    expect(host.output()).toMatch(end);
  });

  it('shows sync that the image is in use', async () => {
    await outputOf('true');
    expect([...(await mountedNames([`${host.dir.slice(-13)}/images/app`]))]).toHaveLength(1);
  });

  it.each([
    ['allow-image-mode: true', '', 'needs allow-image-mode: true in'],
    [/^[ug]id-map.*/gm, '', 'needs id-ranges, or uid-map and gid-map'],
    ['outside: 231000', 'outside: 0', 'maps an id to root of the host'],
    ['allow-users: [0-65535]', 'allow-users: [0, 1000]', 'allow-users of'],
  ])('is refused if the sandbox changes %s to %j', (before, after, message) => {
    const file = join(host.dir, 'sandboxes', 'box.yaml');
    writeFileSync(file, readFileSync(file, 'utf8').replace(before, after));
    want('true');
    expect(host.lithos('check', '-C', host.master).err).toContain(message);
  });
});
