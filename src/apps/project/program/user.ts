// Decides the user and group of a program.
import { errorText } from '../../../base/error-text.ts';
import { userIds } from '../../../oci/user.ts';
import { appIdCount } from '../../model/app-sandbox.ts';
import { type Ids, nobody } from '../sources/source.ts';
import type { ProgramDraft } from './input.ts';

export function userOf(input: ProgramDraft): Ids {
  const { source, own, settings, choose } = input;
  const named = choose('user');
  if (named !== null) return idsOf(input, named);
  const [uid, gid] = source.user ?? nobody;
  // Keys with a leading underscore are ignored, so the printed plan is a valid manifest.
  settings.pick(
    '_user',
    [
      [own.userId, own.file],
      [source.user?.[0], source.origin],
    ],
    uid,
  );
  return [own.userId ?? uid, own.groupId ?? gid];
}

/** As in Docker, a user that the image does not list has the group 0. */
function idsOf({ tree, declared, project }: ProgramDraft, named: string): Ids {
  try {
    const { uid = 0, gid } = userIds(named, (file) => tree.read(file)?.toString() ?? '') ?? {};
    if (Math.max(uid, gid ?? 0) >= appIdCount) throw new Error(`apps have only ids below ${appIdCount}`);
    return [uid, gid ?? 0];
  } catch (error) {
    throw project.manifest.errorAt(declared.pathOf('user'), `not usable with this image: ${errorText(error)}`);
  }
}
