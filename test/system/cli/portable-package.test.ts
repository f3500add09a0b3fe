import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { publishedManifest } from '../../../scripts/npm-manifest.mjs';
import { packageRoot } from '../../../src/native/load.ts';
import { writeArchive } from '../../apps/project/oci-archive.ts';
import { clusterObstacle, DeployCluster } from '../../support/cluster/deploy-cluster.ts';
import { succeed } from '../../support/running.ts';
import { sampleServer } from '../../support/sample.ts';
import { skipped } from '../../support/skipped.ts';

const obstacle = clusterObstacle();
/** Removes from Node.js what other systems lack. */
const otherSystem = `Object.defineProperty(process, 'platform', { value: process.env.PLATFORM });
for (const name of ['getuid', 'geteuid', 'getgid', 'getegid']) process[name] = undefined;`;

describe.skipIf(skipped(obstacle === null, 'the package without addons', obstacle ?? ''))(
  'the npm package without addons',
  () => {
    let cluster: DeployCluster;
    const at = (name: string): string => join(cluster.home, name);

    function run(words: readonly string[], { platform = 'win32', project = 'shop', input = '' } = {}) {
      const env = {
        NODE_OPTIONS: `--require ${at('other.cjs')}`,
        PLATFORM: platform,
        XDG_CACHE_HOME: at('other-cache'),
      };
      return cluster.exec([at('prefix/bin/stellwerk'), ...words], { cwd: at(project), env, input });
    }

    function write(files: Readonly<Record<string, string>>): void {
      for (const [name, text] of Object.entries(files)) {
        mkdirSync(join(at(name), '..'), { recursive: true });
        writeFileSync(at(name), text.replaceAll('\n', '\r\n'));
      }
    }

    function install(): void {
      const manifest = publishedManifest(JSON.parse(readFileSync(join(packageRoot(), 'package.json'), 'utf8')));
      for (const name of ['bin', 'dist'])
        cpSync(join(packageRoot(), name), at(`staged/${name}`), {
          recursive: true,
          filter: (path) => !path.endsWith('.map'),
        });
      writeFileSync(at('staged/package.json'), JSON.stringify(manifest));
      // With --install-links, npm packs the folder and installs the result.
      const options = [
        '--global',
        '--install-links',
        '--offline',
        '--no-audit',
        `--prefix=${at('prefix')}`,
        `--cache=${at('npm')}`,
      ];
      execFileSync('npm', ['install', ...options, at('staged')]);
    }

    beforeAll(async () => {
      cluster = new DeployCluster(1);
      install();
      await cluster.start({ router: null, domain: null });
      const target = `cluster: ${cluster.entry.addr}\n`;
      write({
        'other.cjs': otherSystem,
        'shop/stellwerk.yaml': `${target}image: ./image.tar\nmemory: 32Mi\nhttp: none\nport: 8080\nupdate: {watch: 0s, drain: 0s}\nmounts: {/srv: www}\n`,
        'shop/www/index.html': 'page\n',
        'built/stellwerk.yaml': target,
        'built/Dockerfile': 'FROM scratch\n',
        'vagga/stellwerk.yaml': target,
        'vagga/vagga.yaml': 'commands: {}\n',
        'stack/compose.yaml': `services:\n  web:\n    image: ../shop/image.tar\n    env_file: web.env\n    working_dir: /bin\n    volumes: [./conf:/etc/conf:ro]\n`,
        'stack/web.env': 'A=one\n',
        'stack/conf/file': 'text\n',
      });
      await writeArchive(at('shop/image.tar'), { Cmd: ['/bin/server'] }, [
        { name: 'bin/server', mode: 0o755, content: readFileSync(sampleServer()) },
        { name: 'bin/alias', type: 'link', linkname: 'bin/server' },
        { name: 'sbin', type: 'symlink', linkname: 'bin' },
      ]);
    }, 240_000);
    afterAll(() => cluster?.stop());

    it('is not limited to Linux, and needs no shell or build step', () => {
      const installed = at('prefix/lib/node_modules/stellwerk');
      const { os, libc, scripts, bin } = JSON.parse(readFileSync(join(installed, 'package.json'), 'utf8'));
      expect([os, libc, scripts, existsSync(join(installed, 'prebuilds'))]).toEqual([
        undefined,
        undefined,
        undefined,
        false,
      ]);
      expect(readFileSync(join(installed, bin.stellwerk), 'utf8')).toMatch(/^#!\/usr\/bin\/env node\n/);
    });

    it('deploys the same image as the program with addons', async () => {
      await succeed(run(['deploy']));
      expect((await succeed(cluster.run(['deploy'], { cwd: at('shop') }))).output).toMatch(/Nothing has changed/);
      expect((await succeed(run(['status'], { platform: 'darwin' }))).output).toContain('shop');
    });

    it('pushes the same folder as the program with addons', async () => {
      const words = ['sync', 'push', `${at('shop')}:/apps/other/one`];
      await succeed(run([...words, '--to', cluster.entry.addr], { platform: 'darwin' }));
      // The share is append-only, so it would refuse other content.
      await succeed(cluster.run(words));
    });

    it('sets secrets from a file with CRLF, and converts a Compose project', async () => {
      await succeed(run(['secrets', 'import', '--no-wait'], { input: 'ONE=1\r\nTWO=2\r\n' }));
      expect((await succeed(run(['secrets', 'list']))).output).toMatch(/ONE.*\n.*TWO/);
      const { output } = await succeed(run(['deploy', '--plan', '--to', cluster.entry.addr], { project: 'stack' }));
      expect(output).toContain('/etc/conf');
    });

    it('says what needs Linux', async () => {
      const ended = await Promise.all([
        run(['doctor']),
        run(['deploy'], { project: 'built' }),
        run(['deploy'], { project: 'vagga' }),
      ]);
      expect(ended.map(({ code, output }) => `${code} ${output}`)).toEqual([
        expect.stringMatching(/^1 stellwerk doctor: this command needs Linux/),
        expect.stringMatching(/^1 .*needs Linux.*add: --builder docker/s),
        expect.stringMatching(/^1 .*vagga\.yaml needs Linux/s),
      ]);
    });
  },
);
