import { mkdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { type ContainerSpec, containerAddon, isFailure } from '../../native/container.ts';
import { removeAsNamespaceRoot, runAsNamespaceRoot } from './namespace-root.ts';
import type { IdMaps } from './own-id-maps.ts';
import { plainSpec } from './process.ts';

/**
 * Makes a root writable. Changes go to the folder `transient`, which the caller must remove. An overlay protects the
 * image. Without overlay support, the root is copied with hard links: new and removed files affect only the copy, but
 * writing to an existing file changes the image. `ids` are the maps that the command runs with.
 */
export async function writableRoot(
  image: string,
  transient: string,
  maps: IdMaps,
  ids: IdMaps,
): Promise<Pick<ContainerSpec, 'root' | 'writableRoot' | 'overlay'> | { readonly problem: string }> {
  // With only some ids mapped, an overlay could not copy up the files of the others.
  if (ids === maps) {
    const overlay = { upper: join(transient, 'upper'), work: join(transient, 'work') };
    for (const folder of Object.values(overlay)) mkdirSync(folder, { recursive: true });
    if (makesOverlays(image, overlay, maps)) return { root: image, overlay };
    const left = await removeAsNamespaceRoot(maps, [transient]);
    if (left !== null) return { problem: left };
  }
  mkdirSync(dirname(transient), { recursive: true });
  const end = await runAsNamespaceRoot(maps, ['cp', '-a', '-l', '--', image, transient]);
  if (!('kind' in end)) return { problem: end.message };
  if (end.exitCode !== 0) return { problem: `cp -a -l ${image} ended with exit code ${end.exitCode}` };
  return { root: transient, writableRoot: true };
}

/** Probes by starting a nonexistent program, which is reported as missing only after all mounts have succeeded. */
function makesOverlays(image: string, overlay: { upper: string; work: string }, maps: IdMaps): boolean {
  const started = containerAddon().start(
    plainSpec({
      argv: ['/.vagga-no-such-program'],
      env: {},
      cwd: '/',
      root: image,
      overlay,
      namespaces: { user: true, mount: true, pid: false, ipc: false, uts: false, cgroup: false, net: false },
      ...maps,
      init: false,
      stdio: [-1, -1, -1],
    }),
  );
  return isFailure(started) && started.step === 'execute';
}
