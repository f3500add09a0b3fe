// Decides between the image mode and the strict mode.
import type { Kept } from '../image/pack.ts';
import type { Declared } from '../manifest/manifest.ts';
import type { BuildContext, Source } from './source.ts';

/** Returns a function that decides for each program. It warns only once. */
export function modeChooser(context: BuildContext): (program: Declared, isOci: boolean) => Source['mode'] {
  let hasWarned = false;
  return ({ keys, pathOf }, isOci) => {
    const readOnly = keys.readOnly ?? null;
    if (readOnly === true) return 'strict';
    if (readOnly === null && !isOci) return undefined;
    const obstacle = obstacleOf(context);
    if (obstacle === null) return 'image';
    // An app that relies on the image mode must not lose it unnoticed.
    if (readOnly === false || context.withoutImageMode?.isInUse)
      throw context.project.manifest.errorAt(pathOf(readOnly === null ? 'image' : 'read-only'), obstacle);
    if (!hasWarned) {
      context.warn(
        `Images run read-only and without root, which many do not support, because ${obstacle}. ` +
          'To keep this mode without a warning, set read-only: true.',
      );
    }
    hasWarned = true;
    return undefined;
  };
}

function obstacleOf({ outdatedHosts, withoutImageMode }: BuildContext): string | null {
  const command = '"sudo stellwerk setup --image-mode"';
  if (outdatedHosts.length > 0)
    return `the image mode needs a newer version of Stellwerk on ${outdatedHosts.join(', ')}; upgrade, then run ${command} on each host`;
  if (withoutImageMode === undefined) return null;
  return `the image mode is not allowed on ${withoutImageMode.hosts.join(', ')}; run ${command} there`;
}

/** Without `read-only`, a strict image keeps the id that version 0.2.0 gave it, so its processes keep running. */
export function keptBy({ mode }: Source, { outdatedHosts }: BuildContext): Kept {
  return mode === 'image' ? 'all' : mode === 'strict' && outdatedHosts.length === 0 ? 'hard links' : 'nothing';
}
