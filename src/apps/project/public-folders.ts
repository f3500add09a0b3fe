// Records that the user has chosen to serve a folder with private files, so that the hosts do not report it.
import { posix } from 'node:path';
import { fromBytes } from '../../base/byte-text.ts';
import type { Release } from '../model/release.ts';
import { someOf } from './image/incomplete.ts';
import type { Tree } from './image/tree.ts';
import { manifestFile } from './manifest/manifest.ts';
import { editableAmong, privateFiles, siteFolder } from './private-files.ts';
import type { BuildContext } from './sources/source.ts';
import { type Files, listedFiles } from './starter/files.ts';

const maxTextBytes = 256 * 1024;

/** A release without such a folder lacks the field, and so stays the same as in version 0.4.0. */
export async function publicFoldersOf(
  { project: { starter, manifest }, warn, unpublished }: BuildContext,
  tree: Tree,
  folders: Release['static'],
): Promise<Pick<Release, 'publicFolders'>> {
  const publicFolders: string[] = [];
  const listed = Object.entries(folders).filter(([path]) => manifest.keys.static?.has(path));
  const ofNginx =
    starter?.isSite && !listed.some(([, folder]) => folder === siteFolder) ? ([[null, siteFolder]] as const) : [];
  for (const [path, folder] of [...listed, ...ofNginx]) {
    const files = filesOf(tree, folder);
    const found = privateFiles(files);
    if (found.length === 0) continue;
    if (path === null || (starter?.isSite && manifest.originOf(`static.${path}`) === starter.title)) {
      // Nobody has chosen this folder.
      const itemAt = (each: string) => tree.find(posix.join(folder, each));
      const added = (await unpublished?.(folder, found, itemAt, editableAmong(files, found))) ?? found;
      const text = `The built site contains source or private files: ${someOf(added.length > 0 ? added : found)}. Remove them from its output. If it is a server, name its command with run in ${manifestFile}. To publish them on purpose, write there:  static: {${path ?? '/'}: ${folder}}`;
      if (added.length > 0) throw new Error(`${text}\nNothing was sent.`);
      warn(text);
      continue;
    }
    warn(
      `static.${path} publishes source or private files: ${someOf(found)}. ` +
        'If visitors must not read them, move them out of that folder.',
    );
    publicFolders.push(path);
  }
  return publicFolders.length === 0 ? {} : { publicFolders };
}

function filesOf(tree: Tree, folder: string): Files {
  const paths = tree
    .part(folder)
    .flatMap(([path, { kind }]) => (path === '' || kind === 'link' ? [] : fromBytes(path)));
  return listedFiles(paths, (path) =>
    `${tree.readHead(posix.join(folder, path), maxTextBytes) ?? ''}`.replace(/\r\n?/g, '\n'),
  );
}
