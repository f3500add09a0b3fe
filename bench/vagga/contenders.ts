import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { nativeFile, packageRoot } from '../../src/native/load.ts';
import { must, need } from '../programs.ts';
import type { Caller, Place } from './place.ts';

/** A program that can start `/bin/now`. */
export interface Contender {
  readonly name: string;
  readonly words: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  readonly prepare?: () => void;
}

export function ownContenders(): readonly Contender[] {
  return [
    { name: 'vagga', words: [join(packageRoot(), 'bin/vagga'), 'now'] },
    { name: 'the program alone', words: [nativeFile('vagga'), 'now'] },
    { name: 'vagga through Node', words: [join(packageRoot(), 'bin/vagga'), 'now'], env: { VAGGA_NO_FAST_PATH: '1' } },
    { name: 'node -e 0', words: [process.execPath, '-e', '0'] },
  ];
}

/** Debian's programs with the same settings: a user namespace, mounts, pids, ipc and a read-only root. */
export function peersOf(place: Place, caller: Caller): readonly Contender[] {
  const { root } = place;
  const bubblewrap = [
    ...['bwrap', '--unshare-user', '--unshare-pid', '--unshare-ipc', '--ro-bind', root, '/'],
    ...['--proc', '/proc', '--dev', '/dev', '--tmpfs', '/tmp', '/bin/now'],
  ];
  const store = [
    '--root',
    join(dirname(caller.project), 'podman'),
    '--runroot',
    join(dirname(caller.project), 'run/podman'),
  ];
  const plain = [
    '--rm',
    '--network=host',
    '--cgroups=disabled',
    '--ulimit=nofile=1024:1024',
    '--ulimit=nproc=1024:1024',
    '--read-only',
    '--log-driver=none',
  ];
  const podman = ['podman', ...store, 'run', ...plain];
  const bundle = join(dirname(caller.project), 'bundle');
  const crun = ['crun', '--cgroup-manager=disabled', '--root', join(bundle, 'state'), 'run', '-b', bundle, 'bench'];
  return [
    { name: 'bubblewrap', words: bubblewrap },
    { name: 'podman', words: [...podman, '--rootfs', root, '/bin/now'] },
    { name: 'crun', words: crun, prepare: () => makeCrunBundle(bundle, root, caller) },
  ];
}

function makeCrunBundle(bundle: string, root: string, { uid, gid }: Caller): void {
  mkdirSync(join(bundle, 'state'), { recursive: true });
  must(spawnSync('crun', ['spec', '--rootless', '-b', bundle]), 'crun spec');
  const file = join(bundle, 'config.json');
  const config = JSON.parse(readFileSync(file, 'utf8'));
  config.process.args = ['/bin/now'];
  config.process.terminal = false;
  delete config.hostname;
  config.root = { path: root, readonly: true };
  const devices = { destination: '/dev', type: 'tmpfs', source: 'tmpfs', options: ['nosuid', 'mode=755'] };
  config.mounts = [
    { destination: '/proc', type: 'proc', source: 'proc' },
    { ...devices },
    { destination: '/tmp', type: 'tmpfs', source: 'tmpfs' },
  ];
  config.linux.namespaces = ['user', 'pid', 'ipc', 'mount'].map((type) => ({ type }));
  config.linux.uidMappings = [{ containerID: 0, hostID: uid, size: 1 }];
  config.linux.gidMappings = [{ containerID: 0, hostID: gid, size: 1 }];
  writeFileSync(file, JSON.stringify(config));
  if (process.getuid?.() === 0) spawnSync('chown', ['-R', `${uid}:${gid}`, bundle]);
}

/** Time in milliseconds until the first instruction. */
export function measureOnce({ program }: Place, caller: Caller, { name, words, env }: Contender): number {
  need(words[0] ?? name);
  const options = { cwd: caller.project, env: { ...caller.env, ...env }, encoding: 'utf8' } as const;
  const result = spawnSync(program, [String(caller.uid), String(caller.gid), ...words], {
    ...options,
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  must(result, `${name} as ${caller.name}`);
  return Number(result.stdout) / 1e6;
}
