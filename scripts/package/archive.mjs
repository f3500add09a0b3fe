// The portable archive: a single folder that runs wherever it is unpacked.
import { cpSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { root, run } from '../run.mjs';
import { architectures } from './architectures.mjs';
import { copyDocuments, examples } from './documents.mjs';
import { checksums, evenOut } from './files.mjs';
import { copyrightFile } from './licences.mjs';
import { writeManual } from './program.mjs';

/** Creates the archive in the folder `out` and returns its path. */
export function makeArchive({ architecture, program, node, out, seconds, fast }) {
  const { version, bin } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const folder = `stellwerk-${version}-linux-${architectures[architecture].node}`;
  const work = join(root, 'build', 'package', `archive-${architecture}`);
  const stage = join(work, folder);
  rmSync(work, { recursive: true, force: true });

  cpSync(program, stage, { recursive: true });
  for (const [name, file] of Object.entries(bin)) {
    if (name !== basename(file)) symlinkSync(basename(file), join(stage, 'bin', name));
  }
  mkdirSync(join(stage, 'share'));
  writeManual(join(stage, 'share'));
  const documents = ['docs', 'packaging', ...examples, 'README.md', 'SECURITY.md', 'CHANGELOG.md', 'LICENSE'];
  copyDocuments(stage, Object.fromEntries(documents.map((path) => [path, path])));
  writeFileSync(join(stage, 'COPYRIGHT'), copyrightFile(node));
  writeFileSync(join(stage, 'SHA256SUMS'), checksums(stage, 'sha256'));
  evenOut(stage, seconds);

  // Uses gzip, because every system can unpack it. xz would save a third.
  const file = join(out, `${folder}.tar.gz`);
  const order = ['--sort=name', '--format=gnu', '--owner=0', '--group=0', '--numeric-owner'];
  const compress = `--use-compress-program=gzip --no-name -${fast ? 1 : 9}`;
  run('tar', ['--create', '--file', file, ...order, compress, '--directory', work, folder]);
  rmSync(work, { recursive: true, force: true });
  return file;
}
