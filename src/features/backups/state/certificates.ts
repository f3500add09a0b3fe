import { lchownSync, lstatSync, mkdirSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { routerPath } from '../../../apps/router/layout.ts';
import { installedDataDir } from '../../../apps/setup/host-files.ts';

/** The only state of the router that the agent cannot write again. */
export const certificatesFolder = routerPath({ state: join(installedDataDir, 'state') }, 'certificates');

/** These folders belong to the agent, which could otherwise direct root to other files. */
export function refuseLinkedCertificates(base: string): void {
  const folder = join(base, certificatesFolder);
  const link = [dirname(folder), folder].find((path) => lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink());
  if (link !== undefined) throw new Error(`${link} is a symbolic link; replace it with a folder`);
}

/** A new host lacks the router's folder, and the agent must be able to write to it. */
export function prepareForCertificates(base: string): void {
  refuseLinkedCertificates(base);
  const router = dirname(join(base, certificatesFolder));
  if (mkdirSync(router, { recursive: true }) === undefined) return;
  const { uid, gid } = statSync(dirname(router));
  lchownSync(router, uid, gid);
}
