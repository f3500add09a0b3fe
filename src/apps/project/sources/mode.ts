// Decides between the image mode and the strict mode.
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

function obstacleOf({ withoutImageMode }: BuildContext): string | null {
  if (withoutImageMode === undefined) return null;
  return `the image mode is not allowed on ${withoutImageMode.hosts.join(', ')}; run "sudo stellwerk setup --image-mode" there`;
}
