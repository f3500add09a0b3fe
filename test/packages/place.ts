import { readdirSync, readFileSync } from 'node:fs';
import { machine } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

export const repository = join(dirname(fileURLToPath(import.meta.url)), '..', '..');
export const ownVersion: string = JSON.parse(readFileSync(join(repository, 'package.json'), 'utf8')).version;

/** Debian's name of the architecture. */
export const architecture = process.arch === 'x64' ? 'amd64' : process.arch;

const find = (what: string, matches: (name: string) => boolean): string => {
  const folder = process.env.STELLWERK_PACKAGES ?? join(repository, 'dist-packages');
  const name = readdirSync(folder).find(matches);
  if (name === undefined) throw new Error(`no ${what} in ${folder}: npm run package`);
  return join(folder, name);
};

export const debianPackage = (): string => find('Debian package', (name) => name.endsWith(`_${architecture}.deb`));
export const archive = (): string => find('archive', (name) => name.endsWith(`-linux-${process.arch}.tar.gz`));
export const rpmPackage = (): string => find('RPM package', (name) => name.endsWith(`.${machine()}.rpm`));
