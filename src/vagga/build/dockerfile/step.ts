// Puts the image of a Dockerfile into a root. It always copies: users can write to a root, and deployments share the layers.
import { chmodSync, existsSync, lstatSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { dirname, join, posix } from 'node:path';
import { containerAddon } from '../../../native/container.ts';
import type { StepOf } from '../../config/steps.ts';
import type { BuiltImage } from '../../dockerfile/request.ts';
import { copyTree } from '../copy-tree.ts';
import { systemFoldersOf } from '../finish.ts';
import { hostFiles } from '../host-files.ts';
import type { BuildJob, BuildState } from '../job.ts';
import { topModules } from '../languages/npm.ts';
import { throwFailure } from '../layers/overlaid.ts';
import { variablesOf, withImageVariables } from '../oci/image-environment.ts';
import { pathInRoot } from '../root-path.ts';

export async function dockerfileStep(
  job: BuildJob,
  state: BuildState,
  step: StepOf<'Dockerfile'>,
): Promise<BuildState> {
  const image = job.images.get(step);
  if (image === undefined) throw new Error('a file of !SubConfig cannot have !Dockerfile; move it to vagga.yaml');
  if (job.standsOn !== image.id && image.layers.length > 0) await copyImage(image, job.root);
  systemFoldersOf(job.root);
  hostFiles(job.root, job.container);
  linkModules(job.root, image.config.WorkingDir || '/');
  return withImageVariables(job, state, variablesOf(image.config));
}

async function copyImage({ layers }: BuiltImage, root: string): Promise<void> {
  const merged = mkdtempSync(join(dirname(root), '.image-'));
  try {
    throwFailure(
      containerAddon().mergeLayers(
        layers.map((layer) => join(layer, 'fs')),
        merged,
      ),
    );
    chmodSync(merged, 0o755);
    await copyTree(merged, root, 'the image');
  } finally {
    rmSync(merged, { recursive: true, force: true });
  }
}

/** Commands run in /work, from where Node would not find the packages in the image's working folder. */
function linkModules(root: string, workdir: string): void {
  const [modules, link] = [posix.join('/', workdir, 'node_modules'), join(root, topModules)];
  const isFree = lstatSync(link, { throwIfNoEntry: false }) === undefined;
  if (isFree && !modules.startsWith('/work/') && existsSync(pathInRoot(root, modules))) symlinkSync(modules, link);
}
