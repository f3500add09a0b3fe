import { chownSync, existsSync, mkdirSync, statSync } from 'node:fs';
import { dirname } from 'node:path';

/**
 * Root runs the system tests in the checkouts of users. A new folder gets the owner of its parent, so that the user's next
 * run can replace the files in it.
 * @param {string} folder
 */
export function makeFolder(folder) {
  if (existsSync(folder)) return;
  makeFolder(dirname(folder));
  // Another run may be creating it too.
  mkdirSync(folder, { recursive: true });
  const { uid, gid } = statSync(dirname(folder));
  if (process.getuid?.() === 0) chownSync(folder, uid, gid);
}
