// npm run package: Debian and RPM packages, portable archives and the npm package.
import { spawnSync } from 'node:child_process';
import { mkdirSync, statSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { buildAll } from '../build.mjs';
import { buildNative } from '../build-native.mjs';
import { lockCheckout } from '../lock.mjs';
import { fail, root } from '../run.mjs';
import { makeUws, uwsTargets } from '../uws.mjs';
import { architectures, ownArchitecture } from './architectures.mjs';
import { makeArchive } from './archive.mjs';
import { makeDeb } from './deb.mjs';
import { bundledNode, bundledNodeVersion } from './node.mjs';
import { makeNpm } from './npm.mjs';
import { checkPackagingTools } from './prerequisites.mjs';
import { writeProgram } from './program.mjs';
import { makeRpm } from './rpm.mjs';
import { sourceDate } from './source-date.mjs';
import { readUpstreamUws } from './upstream-uws.mjs';

const formats = ['deb', 'rpm', 'archive', 'npm'];
const names = Object.keys(architectures);

const usage = `usage: npm run package -- [OPTION]...

Builds packages that need no compiler and (but for the npm package) no Node.js where they are installed.

  --arch ARCH    ${names.join(' or ')}; may be given again (default: both)
  --only FORMAT  ${formats.join(', ')}; may be given again (default: all, rpm only with rpmbuild)
  --out DIR      where the packages go (default: dist-packages)
  --uws PATH     take uWebSockets.js from this release of its authors, a folder or a tar archive
                 (default: a third party's copy from npm; see docs/dependencies.md)
  --fast         compress little: for tests
  --help         print this text
`;

/** Most people build for Debian, and need not install the tools of another distribution. */
function usualFormats() {
  if (spawnSync('rpmbuild', ['--version']).status === 0) return formats;
  process.stderr.write('stellwerk: no RPM is built, because rpmbuild is missing (apt-get install rpm)\n');
  return formats.filter((format) => format !== 'rpm');
}

function readOptions(args) {
  try {
    const { values } = parseArgs({
      args,
      options: {
        arch: { type: 'string', multiple: true, default: names },
        only: { type: 'string', multiple: true },
        out: { type: 'string', default: join(root, 'dist-packages') },
        uws: { type: 'string' },
        fast: { type: 'boolean', default: false },
        help: { type: 'boolean', short: 'h', default: false },
      },
    });
    values.only ??= values.help ? formats : usualFormats();
    for (const [option, known] of [
      ['arch', names],
      ['only', formats],
    ]) {
      const unknown = values[option].find((value) => !known.includes(value));
      if (unknown !== undefined) throw new Error(`--${option} ${unknown}: choose from ${known.join(', ')}`);
    }
    return values;
  } catch (error) {
    process.stderr.write(`stellwerk: ${error.message}\n\n${usage}`);
    process.exit(2);
  }
}

/** Runs a step, and prints its result and duration. */
async function step(what, make) {
  const start = performance.now();
  process.stdout.write(`${what} …\n`);
  const file = await Promise.resolve()
    .then(make)
    .catch((error) => fail(error.message));
  const took = `${((performance.now() - start) / 1000).toFixed(1)} s`;
  const size = file === undefined ? '' : `: ${relative(process.cwd(), file)}, ${mebibytes(statSync(file).size)}`;
  process.stdout.write(`${what}${size} (${took})\n`);
}

async function crossCompile(architecture) {
  const lock = await lockCheckout();
  await buildNative({ arch: architectures[architecture].node, lock });
  lock.release();
}

/** Reads the release for all wanted packages, so that a mistake shows before anything is built. */
function upstreamUws(path, debianNames, wantedFormats) {
  const bundled = (name) => ({ arch: architectures[name].node, abi: bundledNode(name).abi });
  try {
    return readUpstreamUws(resolve(path), wantedFormats.includes('npm') ? uwsTargets : debianNames.map(bundled));
  } catch (error) {
    return fail(`--uws ${path}: ${error.message}`);
  }
}

function mebibytes(bytes) {
  return `${(bytes / 2 ** 20).toFixed(1)} MiB`;
}

const options = readOptions(process.argv.slice(2));
if (options.help) {
  process.stdout.write(usage);
  process.exit();
}
const wanted = names.filter((name) => options.arch.includes(name));
checkPackagingTools(wanted, options.only);
const out = resolve(options.out);
mkdirSync(out, { recursive: true });
const seconds = sourceDate();
// dpkg-deb and the generation of manual pages use this variable.
process.env.SOURCE_DATE_EPOCH = String(seconds);

const uws = options.uws === undefined ? undefined : upstreamUws(options.uws, wanted, options.only);
await step('Building for this machine', buildAll);
const withNode = options.only.some((format) => format !== 'npm');
for (const architecture of withNode ? wanted : []) {
  if (architecture !== ownArchitecture()) await step(`Compiling for ${architecture}`, () => crossCompile(architecture));
  let node;
  await step(`Node.js ${bundledNodeVersion()} for ${architecture}`, () => {
    node = bundledNode(architecture);
    const cpu = architectures[architecture].node;
    if (uws === undefined) makeUws(uwsTargets.filter(({ arch, abi }) => arch === cpu && abi === node.abi));
  });
  const program = join(root, 'build', 'package', `program-${architecture}`);
  await step(`Program for ${architecture}`, () => writeProgram(program, architecture, node, uws));
  const how = { architecture, program, node: node.folder, out, seconds, fast: options.fast };
  if (options.only.includes('deb')) await step(`Debian package for ${architecture}`, () => makeDeb(how));
  if (options.only.includes('rpm')) await step(`RPM package for ${architecture}`, () => makeRpm(how));
  if (options.only.includes('archive')) await step(`Archive for ${architecture}`, () => makeArchive(how));
}
if (options.only.includes('npm')) await step('npm package for both architectures', () => makeNpm(out, uws));
