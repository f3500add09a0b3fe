// The option --image of `stellwerk deploy`.

import { existsSync } from 'node:fs';
import { resolve } from '../../../base/local-path.ts';
import { UsageError } from '../../../client/exits.ts';
import { parseReference, type RegistryReference } from '../../../oci/reference.ts';
import type { Project } from '../../project/locate.ts';
import { localImagePrefix } from '../../project/manifest/values.ts';
import type { LocalImage } from '../../project/sources/docker.ts';
import { originByStatus } from '../../project/sources/image-origin.ts';
import { placeOf } from '../../project/sources/image-place.ts';
import type { Workspace } from '../session.ts';

type Place = Pick<Workspace, 'folder' | 'report'>;

export async function withImage(place: Place, project: Project, given: string): Promise<Project> {
  const image = await imageOf(place, given);
  const { manifest } = project;
  const [first, ...others] = manifest.processes;
  if (
    first === undefined ||
    (first.name !== 'web' && others.length > 0 && !(project.compose && first.keys.http?.length))
  )
    throw new UsageError('--image needs a process web, or a single process; set image in stellwerk.yaml instead');
  const processes = [
    {
      ...first,
      keys: { ...first.keys, image, pull: first.keys.pull ? ('always' as const) : null, command: null, build: null },
    },
    ...others,
  ];
  const originOf = (path: string): string => (path === first.pathOf('image') ? '--image' : manifest.originOf(path));
  const ofProduction = project.ofProduction && (await withImage(place, project.ofProduction, given));
  return { ...project, ...(ofProduction && { ofProduction }), manifest: { ...manifest, processes, originOf } };
}

async function imageOf(place: Place, given: string): Promise<string> {
  if (given.startsWith(localImagePrefix)) return given;
  const path = resolve(place.folder, given);
  const image = existsSync(path) || /^\.|\.t(?:ar|gz)(?:\.\w+)?$/.test(given) ? placeOf(path) : given;
  const reference = parseReference(image);
  if ('problem' in reference) throw new UsageError(`--image: ${reference.problem}`);
  if (reference.kind !== 'registry' || image.includes('://')) return image;
  const { localImage } = await import('../../project/sources/docker.ts');
  const local = localImage(image);
  return local !== null && (await isOwn(place, image, reference, local)) ? localImagePrefix + image : image;
}

async function isOwn(
  { report }: Place,
  image: string,
  reference: RegistryReference,
  { id, origin }: LocalImage,
): Promise<boolean> {
  if (origin.kind !== 'unrecorded') return origin.kind === 'own';
  const known = originByStatus(reference, await statusAtRegistry(reference, id));
  if (known !== null) return known === 'own';
  if (!origin.isFresh) {
    report.output(
      `Docker has an image ${image}, but does not say whether it was built here. Using that of the registry. For the local one, add: --image ${localImagePrefix}${image}`,
    );
  }
  return origin.isFresh;
}

/** 0: the registry does not answer, or gives no token. */
async function statusAtRegistry(reference: RegistryReference, digest: string): Promise<number> {
  const [{ httpClient }, { openRepository }] = await Promise.all([
    import('../../../http/download/client.ts'),
    import('../../../oci/registry/registry.ts'),
  ]);
  const client = httpClient(new Map());
  try {
    return (await openRepository(reference, client).peek(digest)).status;
  } catch {
    return 0;
  } finally {
    await client.close();
  }
}
