// One host with a tree, an agent and a keeper. Unlike the hosts of a `Cluster`, it finds its files again after a boot.
import { execFileSync, spawn } from 'node:child_process';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { ensureText } from '../../../../src/apps/setup/files.ts';
import { writeHostFiles } from '../../../../src/apps/setup/host-files.ts';
import { newAppKeys } from '../../../../src/apps/setup/keys.ts';
import { completeSwitch } from '../../../../src/apps/storage/pool/create-pool.ts';
import { mountPool } from '../../../../src/apps/storage/pool/pool.ts';
import { containerNetwork } from '../../../../src/lithos/doors/networks.ts';
import { AppHost } from '../../../support/cluster/app-host.ts';
import { type Common, stellwerk } from '../../../support/cluster/host.ts';
import { createTestPool } from '../../../support/cluster/pool.ts';
import { Network } from '../../../support/network.ts';
import { follow } from '../../../support/running.ts';
import { until, untilPasses } from '../../../support/until.ts';
import { note } from './console.ts';
import { switchFilterOff } from './no-filter.ts';

export const smallPoolBytes = 2 ** 29;
/** Of the user, whose computer is not under test. */
export const home = '/run/home';

const dir = '/run/disk';
const keyFile = join(dir, 'id_ed25519');
const waiting = { limitMs: 400_000, intervalMs: 1_000, spares: true };

/** Its address is the same at each boot. This process takes the place of host 0, and reaches the containers directly. */
function createNetwork(): Network {
  const network = new Network(1, { fixedPrefix: '198.19.0' });
  network.ip(0, `link set eth0 netns ${process.pid}`);
  const setup = [
    `address add ${network.ipOf(0)}/24 dev eth0`,
    'link set eth0 up',
    `route add ${containerNetwork} via ${network.ipOf(1)}`,
  ];
  execFileSync('ip', ['-batch', '-'], { input: setup.join('\n') });
  network.run(1, ['sh', '-c', 'echo 1 > /proc/sys/net/ipv4/ip_forward']);
  return network;
}

const common: Common = {
  dir,
  configDir: join(dir, 'config'),
  network: createNetwork(),
  timing: 'lan',
  token: 'a'.repeat(40),
  clusterKey: 'b'.repeat(64),
  hosts: [],
  until: (what, probe) => until(probe, { what, retryErrors: true, ...waiting }),
  exec: (words) => exec(words, home),
};

export const host = new AppHost(1, 'web1', common);
export const root = host.path('data/volumes');

function exec([program = '', ...words]: readonly string[], cwd: string) {
  return follow(spawn(program, words, { cwd, env: { ...process.env, HOME: home, USER: 'anna' } }));
}

/** Runs `stellwerk`. A guest on a busy machine misses time limits, so it throws only at the third failure. */
export async function command(line: string, cwd = home): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    const { code, output } = await exec([...stellwerk, ...line.split(' '), '--to', host.addr], cwd);
    note(output);
    if (code === 0) return;
    const reason = `stellwerk ${line}: exit code ${code}: ${output.trim().split('\n').at(-1)}`;
    if (attempt === 3) throw new Error(reason);
    note(`REPEATING ${reason}`);
  }
}

export function eventually<T>(what: string, check: () => Promise<T>): Promise<T> {
  return untilPasses(check, { what, ...waiting });
}

export function logs(): string {
  const names = ['agent', 'tree', 'placer', 'keeper', 'master'];
  return names.map((name) => `--- ${name}\n${host.log(name).slice(-3000)}`).join('\n');
}

async function install(): Promise<void> {
  const keys = newAppKeys();
  ensureText(keyFile, keys.deploy, 0o600);
  host.install({
    keys,
    options: { 'expected-peers': 1 },
    writeHostFiles,
    acme: { url: 'https://127.0.0.1:9/directory' },
  });
  // The limit keeps the keeper from growing it, so that the soak knows of each growth.
  await createTestPool(root, { bytes: smallPoolBytes });
  execFileSync('sync');
}

/** Installs the host at the first boot. Resolves when the daemons answer. */
export async function startHost(hasAgent: boolean): Promise<void> {
  if (!existsSync(keyFile)) await install();
  ensureText(join(home, '.ssh/id_ed25519'), readFileSync(keyFile, 'utf8'), 0o600);
  ensureText(join(home, '.config/stellwerk/tokens'), `root admin ${common.token}\n`, 0o600);
  await completeSwitch(root);
  await mountPool(root);
  note('the pool is mounted');
  rmSync(host.path('placer.sock'), { force: true });
  host.env.TMPDIR = process.env.TMPDIR;
  switchFilterOff();
  await host.boot();
  await Promise.all([hasAgent ? host.startDaemons() : host.start('tree'), host.startKeeper()]);
  note('the daemons answer');
}
