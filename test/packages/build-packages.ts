import { execFileSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { architecture, repository } from './place.ts';

/** Builds the packages for this architecture before the tests, unless STELLWERK_PACKAGES names a folder with them. */
export function setup(): void {
  if (process.env.STELLWERK_PACKAGES !== undefined) return;
  const out = join(repository, 'build', 'package', 'tested');
  rmSync(out, { recursive: true, force: true });
  const words = ['--fast', '--arch', architecture, '--only', 'deb', '--only', 'archive', '--out', out];
  execFileSync(process.execPath, [join(repository, 'scripts', 'package', 'main.mjs'), ...words], { stdio: 'inherit' });
  process.env.STELLWERK_PACKAGES = out;
}
