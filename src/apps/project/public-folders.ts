// Finds the served folders that have private files. The user must agree to publish them.

import { posix } from 'node:path';
import { fromBytes } from '../../base/byte-text.ts';
import { decodeText } from '../../base/decode-text.ts';
import type { Release } from '../model/release.ts';
import { someOf } from './image/incomplete.ts';
import type { Tree } from './image/tree.ts';
import { manifestFile } from './manifest/manifest.ts';
import { editableAmong, privateFiles, siteFolder } from './private-files.ts';
import type { BuildContext } from './sources/source.ts';
import { type Files, listedFiles } from './starter/files.ts';

const maxTextBytes = 256 * 1024;

/** The release is sent only if the user accepts each doubt, so it can state their consent. */
export async function confirmedFoldersOf(
  { project: { starter, manifest }, warn, doubt, unpublished }: BuildContext,
  tree: Tree,
  folders: Release['static'],
): Promise<Pick<Release, 'confirmedFolders'>> {
  const confirmedFolders: string[] = [];
  const listed = Object.entries(folders).filter(([path]) => manifest.keys.static?.has(path));
  const ofNginx =
    starter?.isSite && !listed.some(([, folder]) => folder === siteFolder) ? ([[null, siteFolder]] as const) : [];
  for (const [path, folder] of [...listed, ...ofNginx]) {
    const files = filesOf(tree, folder);
    const found = privateFiles(files);
    if (found.length === 0) continue;
    if (path === null || (starter?.isSite && manifest.originOf(`static.${path}`) === starter.title)) {
      // Nobody has chosen this folder.
      throw new Error(
        `The built site contains source or private files: ${someOf(found)}. Remove them from its output. If it is a server, name its command with run in ${manifestFile}. To publish them on purpose, write there:  static: {${path ?? '/'}: ${folder}}\nNothing was sent.`,
      );
    }
    const itemAt = (each: string) => tree.find(posix.join(folder, each));
    const added = (await unpublished?.(path, folder, found, itemAt, editableAmong(files, found))) ?? found;
    if (added.length > 0)
      (doubt ?? warn)(
        `static.${path} publishes source or private files: ${someOf(added)}. ` +
          'If visitors must not read them, move them out of that folder.',
        true,
      );
    confirmedFolders.push(path);
  }
  return confirmedFolders.length === 0 ? {} : { confirmedFolders };
}

function filesOf(tree: Tree, folder: string): Files {
  const paths = tree
    .part(folder)
    .flatMap(([path, { kind }]) => (path === '' || kind === 'link' ? [] : fromBytes(path)));
  return listedFiles(paths, (path) =>
    decodeText(tree.readHead(posix.join(folder, path), maxTextBytes) ?? new Uint8Array()).replace(/\r\n?/g, '\n'),
  );
}
