// What a git client asks of sshd.

import { appNamePattern } from '../../../apps/model/names.ts';
import { folderPattern } from '../../../features/builder/git/api.ts';

export interface GitRemote {
  readonly app: string;
  /** Of the project in the repository. Absent: its top. */
  readonly folder?: string;
}

export function isGitRequest(command: string): boolean {
  return /^git[- ]/.test(command);
}

/** `command` is SSH_ORIGINAL_COMMAND. Throws unless it is a push to a valid path. */
export function pushedRemote(command: string): GitRemote {
  const [, program = '', quoted = ''] = /^git[- ](\S+) *(.*)$/.exec(command) ?? [];
  if (program.startsWith('lfs-'))
    throw new Error('the cluster stores no files of Git LFS. To deploy them, run "stellwerk deploy" in the project');
  if (program !== 'receive-pack')
    throw new Error('this remote only takes pushes. Fetch and pull from the repository that your team shares');
  const path = quoted.replace(/^'(.*)'$/, '$1').replace(/^~?\/+|\/+$/g, '');
  const [first = '', ...rest] = path.split('/');
  const [app, folder] = [first.replace(/\.git$/, ''), rest.join('/')];
  if (!appNamePattern.test(app) || (folder !== '' && !folderPattern.test(folder)))
    throw new Error(`"${path}" names no app; expected deploy@HOST:APP or deploy@HOST:APP/FOLDER`);
  return { app, ...(folder !== '' && { folder }) };
}
