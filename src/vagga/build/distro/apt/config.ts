import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ensureFolder } from '../../root-path.ts';

/** Configures apt in a new root. The configuration applies to every run of apt, during and after the build. */
export function writeAptConfig(root: string): void {
  const lines = [
    'APT::Install-Recommends "false";',
    'APT::Install-Suggests "false";',
    'Acquire::Languages "none";',
    // apt's own user cannot write to the cache folders, which belong to the caller.
    'APT::Sandbox::User "root";',
    'APT::Keep-Downloaded-Packages "true";',
    // Other roots use the same lists while they are built.
    'APT::Get::List-Cleanup "false";',
  ];
  writeFileSync(join(ensureFolder(root, '/etc/apt/apt.conf.d'), '01vagga'), `${lines.join('\n')}\n`, { mode: 0o644 });
}
