// Finds the changes of an image that its program never sees, because a volume has the files of an earlier one there.
import { isBelow } from '../../../config/paths.ts';
import { placesOf } from '../../changes/data-places.ts';
import { compareIndexes } from '../../changes/files.ts';
import { someOf } from '../../project/image/incomplete.ts';
import type { Candidate } from '../candidate.ts';
import { imageReader } from '../cluster/image-reader.ts';
import { type Finding, type Findings, findings } from './finding.ts';

export async function hiddenChanges({ session, view, old, release, build }: Candidate): Promise<Findings> {
  const changed = Object.entries(release.processes).flatMap(([name, { image, volumes, database }]) => {
    const before = old?.processes[name]?.image ?? image;
    return volumes.length > 0 && !database && before !== image ? { name, before, image } : [];
  });
  if (!build || !old || view?.release == null || changed.length === 0) return [];
  const [serving, found] = [{ number: view.release, release: old }, [] as Finding[]];
  const read = (...indexed: readonly string[]) => imageReader(session.cluster, serving, build.built.images, indexed);
  const images = await read();
  const places = await placesOf(release, images);
  for (const { name, before, image } of changed) {
    const { keys } = build.project.manifest.processes.find((each) => each.name === name) ?? {};
    const index = await images.index(image);
    // Most mount points are empty in the image, so the index of the former one need not be fetched.
    const mounts = [...(places.get(name)?.wholeMounts?.keys() ?? [])].filter(
      (path) => index?.includes(`"${path}/`) && !keys?.trackedMounts?.includes(path),
    );
    const former = mounts.length > 0 ? await (await read(before)).index(before) : null;
    if (!former || !index) continue;
    const hidden = new Map(mounts.map((path) => [path, [] as string[]]));
    await compareIndexes(former, index, (path) =>
      hidden.get(mounts.find((each) => isBelow(path, each)) ?? '')?.push(path),
    );
    for (const [path, files] of [...hidden].filter(([, { length }]) => length > 0)) {
      const text = `The image of ${name} changes ${someOf(files)}, but the volume at ${path} keeps the files that it has got first.`;
      found.push(
        ...(keys?.volumes?.has(path)
          ? findings(
              'warning',
              'changes-hidden',
              `${text} If they must follow the image, give the data a folder of its own.`,
            )
          : findings(
              'doubt',
              'changes-hidden',
              `${text} It comes from a VOLUME. If that folder has code and no data, set "image-volumes: false".`,
            )),
      );
    }
  }
  return found;
}
