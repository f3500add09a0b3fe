// Prepares the mounts of RUN, and leaves no trace of them in the layer.
import {
  chmodSync,
  existsSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmdirSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { toBytes } from '../../../base/byte-text.ts';
import type { Filling, Mount } from '../../../native/container.ts';
import type { Run, RunMount } from '../plan.ts';
import { copyMatch, setOwner, textPath } from './copy-files.ts';
import type { Overlays } from './overlays.ts';
import { foldersTo, hostPath, resolveIn, statIn } from './root-paths.ts';
import type { Input } from './tasks.ts';

export interface MountPlace {
  readonly root: string;
  readonly overlays: Overlays;
  /** A folder that is not on a disk. */
  readonly memory: string;
}

type Use = (mounts: readonly Mount[]) => Promise<void>;

type Start = (mounts: readonly (Mount | Filling)[]) => Promise<void>;

/** Docker leaves these mount points in the image. */
const lastingPoints = ['/dev', '/proc', '/sys'];

export async function withMounts(action: Run, inputs: readonly Input[], place: MountPlace, use: Start): Promise<void> {
  const memory = mkdtempSync(join(place.memory, 'run-'));
  // Each source exists while the mounts after it are prepared and the program runs.
  const from = (index: number, mounts: readonly Mount[]): Promise<void> => {
    const mount = action.mounts[index];
    if (mount === undefined) return withMountPoints(place.root, mounts, use);
    const file = join(memory, `${index}`);
    return withSource(mount, inputs[index]!, place.overlays, file, (more) => from(index + 1, [...mounts, ...more]));
  };
  try {
    await place.overlays.scratch((scratch) => from(0, usualMounts(action, scratch)));
  } finally {
    rmSync(memory, { recursive: true });
  }
}

function bind(source: string, target: string, isWritable = false): Mount {
  return { kind: 'bind', source, target, readonly: !isWritable, exec: true };
}

/** A writable /dev, because scripts of here-documents are mounted below it. */
function devices(folder: string): readonly Mount[] {
  mkdirSync(folder);
  const links = { fd: '/proc/self/fd', stdin: 'fd/0', stdout: 'fd/1', stderr: 'fd/2', ptmx: 'pts/ptmx' };
  for (const [name, target] of Object.entries(links)) symlinkSync(target, join(folder, name));
  const nodes = ['null', 'zero', 'full', 'random', 'urandom', 'tty'].map((name) => `/dev/${name}`);
  return [
    bind(folder, '/dev', true),
    ...nodes.map((path) => ({ ...bind(path, path, true), devices: true })),
    { kind: 'pts', target: '/dev/pts' },
    { kind: 'tmpfs', target: '/dev/shm', sizeBytes: 64 * 2 ** 20, mode: 0o1777 },
  ];
}

function usualMounts({ script }: Run, scratch: string): readonly Mount[] {
  const mounts: Mount[] = [
    { kind: 'proc', target: '/proc' },
    ...devices(join(scratch, 'dev')),
    { kind: 'sys', target: '/sys' },
  ];
  // The program uses the network of the host, so it needs the same names.
  const hosts = join(scratch, 'hosts');
  const ofHost = existsSync('/etc/hosts') ? readFileSync('/etc/hosts', 'utf8') : '';
  writeFileSync(hosts, `${ofHost}\n127.0.0.1 localhost buildkitsandbox\n`);
  mounts.push(bind(hosts, '/etc/hosts'));
  if (existsSync('/etc/resolv.conf')) mounts.push(bind(realpathSync('/etc/resolv.conf'), '/etc/resolv.conf'));
  if (script === null) return mounts;
  const file = join(scratch, 'script');
  writeFileSync(file, script.text, { mode: 0o755 });
  return [...mounts, bind(file, script.path)];
}

async function withSource(mount: RunMount, input: Input, overlays: Overlays, file: string, use: Use): Promise<void> {
  if (mount.kind === 'tmpfs')
    return use([{ kind: 'tmpfs', target: mount.target, sizeBytes: mount.sizeBytes ?? 0, mode: 0o1777 }]);
  if (mount.kind === 'secret') {
    if (input.kind !== 'secret' || mount.target === null) return use([]);
    writeFileSync(file, Buffer.from(input.value, 'base64'), { mode: 0o600 });
    setOwner(Buffer.from(file), [mount.uid, mount.gid]);
    chmodSync(file, mount.mode);
    return use([bind(file, mount.target)]);
  }
  const useAt = (source: string): Promise<void> => use([bind(source, mount.target, mount.isWritable)]);
  if (input.kind === 'host') return useAt(input.path);
  if (input.kind === 'root')
    return overlays.reading(input.lowers, (root) => useAt(textPath(root, resolveIn(root, toBytes(mount.source)))));
  // A copy applies .dockerignore, and protects the project.
  return overlays.scratch((root) => {
    const [match] = input.kind === 'context' ? input.matches : [];
    if (input.kind !== 'context' || match === undefined) throw new Error(`${mount.source} is not found`);
    copyMatch({ root: input.root, mayChange: true }, match, { root, owner: [0, 0], chmod: null }, '/source', true);
    return useAt(join(root, 'source'));
  });
}

/** Creates the missing mount points while `use` runs. One that lies in another mount is created in its source. */
async function withMountPoints(root: string, mounts: readonly Mount[], use: Start): Promise<void> {
  const resolved = mounts
    .map((mount) => placed(root, mount))
    .sort((a, b) => a.target.split('/').length - b.target.split('/').length);
  const made: Buffer[] = [];
  const steps: (Mount | Filling)[] = [];
  try {
    for (const [index, mount] of resolved.entries()) {
      const outer = resolved.slice(0, index).findLast(({ target }) => mount.target.startsWith(`${target}/`));
      const inner = mount.target.slice(outer?.target.length ?? 0);
      const isFile = mount.kind === 'bind' && statIn(mount.source, '')?.isDirectory() === false;
      if (outer === undefined || outer.kind === 'bind') {
        const points = makeMountPoint(outer?.source ?? root, inner, isFile);
        if (!lastingPoints.includes(mount.target)) made.push(...points);
      } else if (outer.kind === 'tmpfs') {
        for (const each of foldersTo(inner))
          steps.push({ kind: each === inner && isFile ? 'file' : 'folder', target: outer.target + each, mode: 0o755 });
      }
      steps.push(mount);
    }
    await use(steps);
  } finally {
    for (const path of made.reverse()) removeIfEmpty(path);
  }
}

/** Resolves the target. A tmpfs gets the mode of the folder that it hides. */
function placed(root: string, mount: Mount): Mount {
  const real = resolveIn(root, toBytes(mount.target));
  const hidden = mount.kind === 'tmpfs' && !real.startsWith('/dev/') ? statIn(root, real) : undefined;
  return { ...mount, target: textPath('', real), ...(hidden && { mode: hidden.mode & 0o7777 }) };
}

/** Returns what it has created, the outermost folder first. */
function makeMountPoint(top: string, target: string, isFile: boolean): readonly Buffer[] {
  const path = resolveIn(top, toBytes(target));
  const missing = foldersTo(path).filter((each) => statIn(top, each) === undefined);
  for (const each of missing) {
    if (each === path && isFile) writeFileSync(hostPath(top, each), '');
    else mkdirSync(hostPath(top, each));
  }
  return missing.map((each) => hostPath(top, each));
}

function removeIfEmpty(path: Buffer): void {
  // The program may have replaced a parent with a link.
  const stats = existsSync(path) && realpathSync(path, 'buffer').equals(path) ? lstatSync(path) : undefined;
  if (stats?.isFile() && stats.size === 0) rmSync(path);
  else if (stats?.isDirectory() && readdirSync(path).length === 0) rmdirSync(path);
}
