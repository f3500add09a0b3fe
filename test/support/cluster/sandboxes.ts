import { cpSync, mkdirSync, renameSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { packageRoot } from '../../../src/native/load.ts';
import type { Cluster } from './cluster.ts';

export interface SandboxOptions {
  readonly sandboxes: readonly string[];
  /** Further lines of each sandbox config. */
  readonly sandboxLines?: string;
  /** The files of the image `app`, by their paths. Programs come from the machine's /usr. */
  readonly image: Readonly<Record<string, string>>;
  readonly agentOptions?: readonly string[];
}

/** Shorter times, so that agents notice and decide within seconds. */
export const quickAgent: readonly string[] = ['--interval', '1000', '--round-interval', '1 s'];

/**
 * Installs all hosts with sandboxes that share the image `app`. Containers can mount the folder `state` of their host as
 * /node, and the image has the Python client for metrics in /app.
 */
export function installSandboxes(cluster: Cluster, options: SandboxOptions): void {
  const images = join(cluster.dir, 'images');
  writeImage(join(images, 'app'), options.image);
  for (const host of cluster.hosts) {
    host.writeFiles();
    host.agentOptions = options.agentOptions ?? [];
    mkdirSync(host.path('state'));
    const config = `image-dir: ${images}
allow-users: [1000]
allow-groups: [1000]
default-user: 1000
default-group: 1000
uid-map: [{inside: 0, outside: 231000, count: 65536}]
gid-map: [{inside: 0, outside: 231000, count: 65536}]
readonly-paths: { /usr: /usr, /node: ${host.path('state')} }
executable-paths: [/usr]
${options.sandboxLines ?? ''}`;
    for (const sandbox of options.sandboxes) {
      writeFileSync(host.path('lithos/sandboxes', `${sandbox}.yaml`), config);
      writeFileSync(host.path('lithos/processes', `${sandbox}.yaml`), '{}\n');
    }
  }
}

function writeImage(root: string, files: SandboxOptions['image']): void {
  for (const part of ['dev', 'etc', 'node', 'proc', 'run', 'sys', 'tmp', 'usr', 'config'])
    mkdirSync(join(root, part), { recursive: true });
  for (const part of ['bin', 'lib', 'lib64', 'sbin']) symlinkSync(`usr/${part}`, join(root, part));
  const client = join(packageRoot(), 'clients/python/stellwerk_cantal');
  cpSync(client, join(root, 'app/stellwerk_cantal'), { recursive: true });
  for (const [path, text] of Object.entries(files)) putFile(join(root, path), text);
}

/** Installs a file by renaming it, so that no daemon reads a part of it. */
export function putFile(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(`${path}.tmp`, text);
  renameSync(`${path}.tmp`, path);
}
