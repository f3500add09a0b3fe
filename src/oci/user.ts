import { ImageRefused } from './refusal.ts';

/**
 * Resolves `USER[:GROUP]` of an image's config with the image's own passwd(5) and group(5). Null: no user is named.
 * `read` returns an empty text for a missing file.
 */
export function userIds(
  user: string,
  read: (file: string) => string,
): { readonly uid: number; readonly gid: number | null } | null {
  const rowOf = (file: string, word: string): readonly string[] | undefined =>
    read(file)
      .split('\n')
      .map((line) => line.split(':'))
      .find(([own, , id]) => own === word || id === word);
  const [name = '', group] = user.split(':');
  if (name === '') return null;
  const row = rowOf('/etc/passwd', name);
  const uid = /^\d+$/.test(name) ? name : row?.[2];
  if (uid === undefined) throw new ImageRefused(`its user ${name} is not in its /etc/passwd`);
  const gid = group === undefined ? row?.[3] : /^\d+$/.test(group) ? group : rowOf('/etc/group', group)?.[2];
  if (group !== undefined && gid === undefined) throw new ImageRefused(`its group ${group} is not in its /etc/group`);
  return { uid: Number(uid), gid: gid === undefined ? null : Number(gid) };
}

/** The home of a user in the text of passwd(5). Like container runtimes, it returns `/` for a user without one. */
export function homeFolder(uid: number, passwd: string): string {
  const rows = passwd.split('\n').map((line) => line.split(':'));
  const home = rows.find(([, , id]) => id === `${uid}`)?.[5];
  return home?.startsWith('/') ? home : '/';
}

/** The groups that list a user as a member, by the texts of passwd(5) and group(5). */
export function groupsOf(uid: number, passwd: string, group: string): readonly number[] {
  const rowsOf = (text: string): readonly (readonly string[])[] => text.split('\n').map((line) => line.split(':'));
  const name = rowsOf(passwd).find(([, , id]) => id === `${uid}`)?.[0];
  return rowsOf(group).flatMap(([, , id = '', members = '']) =>
    name !== undefined && /^\d+$/.test(id) && members.split(',').includes(name) ? Number(id) : [],
  );
}
