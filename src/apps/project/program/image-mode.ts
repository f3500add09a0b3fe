// The keys of a container config that the image mode needs.

import { hashText } from '../../../base/canonical-json.ts';
import { groupsOf } from '../../../oci/user.ts';
import { appId } from '../../model/app-sandbox.ts';
import { hasOwnImage } from '../manifest/manifest.ts';
import type { Ids } from '../sources/source.ts';
import { furtherGroups } from './adjustments.ts';
import type { ProgramDraft } from './input.ts';

/**
 * In the image mode, /config belongs to the image: many have their volume there. A stage shares the config of production
 * if it has the same `text`. Configs that name each other need their paths first, and give no text.
 */
export function configPathOf({ declared, source, project, tree }: ProgramDraft, text?: string): string {
  const stem = `${source.mode === 'image' ? '/.stellwerk' : '/config'}/${declared.name}`;
  if (project.stage === undefined || (text !== undefined && tree.read(`${stem}.yaml`)?.toString() === text))
    return `${stem}.yaml`;
  return `${stem}.${hashText(text ?? project.stage.key).slice(0, 12)}.yaml`;
}

/** A value of undefined removes the key from the user's config. */
export function imageModeKeys(input: ProgramDraft, user: Ids): Readonly<Record<string, unknown>> {
  const { source, own, choose, declared, project } = input;
  const isImageMode = source.mode === 'image';
  if (source.kind === 'oci' || source.mode !== undefined) choose('read-only', [], !isImageMode);
  if (own.imageMode && !isImageMode)
    throw project.manifest.errorAt(
      declared.pathOf('config'),
      `${own.file} has image-mode; set read-only: false instead`,
    );
  const groups = [...own.supplementaryGroups, ...furtherGroups(input)];
  if (!isImageMode) return declared.keys.groups ? { 'supplementary-groups': groups } : {};
  const needsInit = project.starter?.init === true && !hasOwnImage(declared);
  return {
    'image-mode': true,
    init:
      choose('init', [
        [own.init || null, own.file],
        [needsInit || null, project.starter?.title ?? ''],
      ]) || undefined,
    'supplementary-groups': [...new Set([user[1], ...memberships(input, user), ...groups])],
  };
}

/** As in Docker, a user that is given with a group has no other groups. */
function memberships({ source, tree, declared }: ProgramDraft, [uid]: Ids): readonly number[] {
  if ((declared.keys.user ?? source.userText)?.includes(':')) return [];
  const read = (file: string): string => tree.read(file)?.toString() ?? '';
  return groupsOf(uid, read('/etc/passwd'), read('/etc/group')).map(appId);
}
