// Decides which packages this machine can build, and names the programs that the others need.
import { succeeds } from '../run.mjs';
import { architectures, ownArchitecture } from './architectures.mjs';

/**
 * @typedef {'deb' | 'rpm' | 'archive' | 'npm'} Format
 * @typedef {readonly [program: string, debianPackage: string]} Tool
 * @typedef {{ own: string, has: (program: string) => boolean }} Machine
 * @typedef {object} Plan
 * @property {readonly string[]} architectures those that get packages with Node.js
 * @property {readonly string[]} compilable those that the npm package contains
 * @property {readonly Format[]} formats
 * @property {readonly string[]} omitted one line for each thing that is left out
 * @property {readonly string[]} refused the same for things that must not be left out
 */

/** @type {Readonly<Record<Format, { title: string, tools: readonly Tool[] }>>} */
export const formats = {
  deb: { title: 'Debian package', tools: [['dpkg-deb', 'dpkg']] },
  rpm: { title: 'RPM package', tools: [['rpmbuild', 'rpm']] },
  archive: {
    title: 'portable archive',
    tools: [
      ['tar', 'tar'],
      ['gzip', 'gzip'],
    ],
  },
  npm: {
    title: 'npm package',
    tools: [
      ['tar', 'tar'],
      ['gzip', 'gzip'],
    ],
  },
};

/** @type {Machine} */
const thisMachine = { own: ownArchitecture(), has: (program) => succeeds('sh', ['-c', `command -v ${program}`]) };

/**
 * @param {{ arch?: readonly string[], only?: readonly Format[] }} asked an absent list means all that is possible
 * @param {Machine} machine
 * @returns {Plan}
 */
export function planPackages({ arch, only }, { own, has } = thisMachine) {
  const lack = (title, tools) =>
    lackText(
      title,
      tools.filter(([program]) => !has(program)),
    );
  const ofFormat = (name) => lack(formats[name].title, formats[name].tools);
  const ofArchitecture = (name) => lack(`programs for ${name}`, name === own ? [] : crossTools(name));
  const [allFormats, allArchitectures] = [Object.keys(formats), Object.keys(architectures)];
  const possible = allFormats.filter((name) => (only?.includes(name) ?? true) && ofFormat(name).length === 0);
  const compilable = allArchitectures.filter((name) => ofArchitecture(name).length === 0);
  const refused = [
    ...lack('all packages', [
      ['readelf', 'binutils'],
      ['strip', 'binutils'],
    ]),
    ...(arch ?? []).flatMap(ofArchitecture),
    ...(only ?? (possible.length === 0 ? allFormats : [])).flatMap(ofFormat),
  ];
  const omitted = [
    ...(arch === undefined || possible.includes('npm') ? allArchitectures.flatMap(ofArchitecture) : []),
    ...(only === undefined ? allFormats.flatMap(ofFormat) : []),
  ];
  const chosen = compilable.filter((name) => arch?.includes(name) ?? true);
  return { architectures: chosen, compilable, formats: possible, omitted, refused };
}

/**
 * The package of the compiler depends on that of binutils.
 * @type {(architecture: string) => readonly Tool[]}
 */
function crossTools(architecture) {
  const { triplet } = architectures[architecture];
  return ['g++', 'strip'].map((program) => [`${triplet}-${program}`, `g++-${triplet.replace('_', '-')}`]);
}

/** @type {(title: string, missing: readonly Tool[]) => readonly string[]} */
function lackText(title, missing) {
  if (missing.length === 0) return [];
  const programs = `${missing.map(([program]) => program).join(' and ')} ${missing.length === 1 ? 'is' : 'are'}`;
  return [`${title}: ${programs} missing (apt-get install ${[...new Set(missing.map(([, name]) => name))].join(' ')})`];
}

/** @type {(plan: Plan) => void} */
export function reportOmitted({ omitted }) {
  if (omitted.length > 0) process.stderr.write(`stellwerk: not built on this machine:\n  ${omitted.join('\n  ')}\n`);
}
