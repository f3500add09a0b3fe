import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { appSandboxText } from '../../src/apps/model/app-sandbox.ts';
import { type TreeClient, treeClient } from '../../src/lithos/tree/client.ts';
import { packageRoot } from '../../src/native/load.ts';
import { until } from '../../test/support/until.ts';
import { itself, Peers } from '../peers.ts';
import { must } from '../programs.ts';
import { type BenchRow, median } from '../row.ts';
import { spawnMs } from './starts.ts';

const rounds = 30;
const memory = 64 * 2 ** 20;

/** From the request to the exit of `true`, with a writable root, a network, a memory limit and a log. */
export async function imageMode(root: string): Promise<readonly BenchRow[]> {
  const dir = mkdtempSync(join(tmpdir(), 'stellwerk-bench-'));
  // As /run is on a server, this is a tmpfs.
  const run = mkdtempSync('/dev/shm/stellwerk-bench-');
  const name = basename(dir).toLowerCase();
  const docker = (...words: readonly string[]) => spawnSync('docker', words, { encoding: 'utf8' });
  // The doors change the network of the tree's host.
  const words = [process.execPath, join(packageRoot(), 'bin', 'stellwerk.js'), 'lithos', 'tree'];
  const tree = spawn('unshare', ['--net', ...words, '-C', writeHost(dir, run, root)], { stdio: 'inherit' });
  const exited = once(tree, 'exit');
  try {
    const client = treeClient(join(run, 'tree.sock'));
    await until(() => client.status().catch(() => null), { what: 'the tree answers' });
    const peers = new Peers();
    await peers.attempt('docker run', () => {
      must(spawnSync('tar', ['-C', root, '-cf', join(dir, 'root.tar'), '.']), 'tar');
      must(docker('import', join(dir, 'root.tar'), name), 'docker import');
    });
    const own: number[] = [];
    for (let round = 0; round < rounds; round++) {
      own.push(await jobMs(dir, client, `job${round}`));
      await peers.measure('docker run', () => {
        const ms = spawnMs('docker', ['run', '--name', name, '--memory', `${memory}`, name, '/bin/true']);
        docker('rm', name);
        return ms;
      });
    }
    const row = { bench: 'container', figure: 'start to exit in the image mode', value: median(own), unit: 'ms' };
    return [peers.row(row, 'docker run', itself, { maxRatio: 0.1 })];
  } finally {
    tree.kill('SIGTERM');
    await exited;
    docker('rmi', name);
    for (const folder of [dir, run]) rmSync(folder, { recursive: true, force: true });
  }
}

/** Returns the master config. */
function writeHost(dir: string, run: string, root: string): string {
  const write = (path: string, value: unknown): void => writeFileSync(join(dir, path), JSON.stringify(value));
  const image = 'apps/bench/image';
  cpSync(root, join(dir, image), { recursive: true, verbatimSymlinks: true });
  for (const folder of ['sandboxes', 'processes', 'volumes', `${image}/dev`, `${image}/sys`, `${image}/etc`])
    mkdirSync(join(dir, folder), { recursive: true });
  for (const file of ['hosts', 'resolv.conf', 'hostname']) writeFileSync(join(dir, image, 'etc', file), '');
  write(`${image}/true.yaml`, { executable: '/bin/true', image_mode: true, user_id: 0, memory_limit: memory });
  const places = { images: join(dir, 'apps'), volumes: join(dir, 'volumes'), secretsKeyFile: join(dir, 'key') };
  writeFileSync(join(dir, 'sandboxes/app@.yaml'), `${appSandboxText(places)}allow-image-mode: true\n`);
  const logs = { default_log_dir: join(dir, 'log'), stdio_log_dir: join(dir, 'log/stdio'), config_log_dir: null };
  write('master.yaml', { runtime_dir: run, cgroup_name: `${basename(dir)}.slice`, ...logs });
  return join(dir, 'master.yaml');
}

async function jobMs(dir: string, client: TreeClient, job: string): Promise<number> {
  const processes = { [job]: { kind: 'Job', image: 'image', config: '/true.yaml' } };
  writeFileSync(join(dir, 'processes/app@bench.yaml'), JSON.stringify(processes));
  const begin = Date.now();
  const { problems } = await client.reload();
  if (problems.length > 0) throw new Error(problems.map(({ message }) => message).join('; '));
  // The knot records the time of the end, so rare questions suffice, and they do not slow down the tree.
  const endOf = async () => (await client.status()).containers.find(({ process }) => process === job)?.lastEnd;
  const end = await until(endOf, { what: 'the job ends', intervalMs: 200 });
  if (end.exitCode !== 0) throw new Error(`the job failed: ${JSON.stringify(end)}`);
  return end.atMs - begin;
}
