import { releaseToStore } from '../../../formats/release.ts';
import { type Release, releaseFile } from '../../model/release.ts';
import { type PackedImage, pack } from './pack.ts';
import { Tree } from './tree.ts';

export function packRelease(release: Release): PackedImage {
  return packReleaseAsIs(releaseToStore(release));
}

/** For the copy in a standby. It keeps the format of its source, so that it needs no newer hosts than that one. */
export function packReleaseAsIs(release: object): PackedImage {
  const tree = new Tree();
  tree.write(`/${releaseFile}`, `${JSON.stringify(release, null, 2)}\n`);
  return pack(tree, releaseFile);
}
