// Checks the programs that packaging needs in addition to a build. Reports all missing ones at once.
import { fail, succeeds } from '../run.mjs';
import { architectures, ownArchitecture } from './architectures.mjs';

export function checkPackagingTools(wanted, formats) {
  const tools = [['readelf', 'binutils']];
  if (formats.includes('deb')) tools.push(['dpkg-deb', 'dpkg']);
  if (formats.includes('rpm')) tools.push(['rpmbuild', 'rpm']);
  if (formats.includes('archive')) tools.push(['tar', 'tar'], ['gzip', 'gzip']);
  for (const architecture of wanted.filter((each) => each !== ownArchitecture())) {
    const { triplet } = architectures[architecture];
    const debian = triplet.replace('x86_64', 'x86-64');
    tools.push([`${triplet}-g++`, `g++-${debian}`], [`${triplet}-strip`, `binutils-${debian}`]);
  }
  const missing = tools.filter(([program]) => !succeeds('sh', ['-c', `command -v ${program}`]));
  if (missing.length === 0) return;
  fail(`cannot build packages here: ${missing.map(([program]) => program).join(', ')} missing
  on Debian and Ubuntu: apt-get install ${[...new Set(missing.map(([, name]) => name))].join(' ')}`);
}
