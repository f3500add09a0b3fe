// Builds the packages of a plan.
import { mkdirSync, statSync, writeFileSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { buildAll } from '../build.mjs';
import { buildNative } from '../build-native.mjs';
import { lockCheckout } from '../lock.mjs';
import { checkPrerequisites } from '../prerequisites.mjs';
import { fail } from '../run.mjs';
import { makeUws, uwsTargets } from '../uws.mjs';
import { architectures, ownArchitecture } from './architectures.mjs';
import { makeArchive } from './archive.mjs';
import { makeDeb } from './deb.mjs';
import { bundledNode, bundledNodeVersion } from './node.mjs';
import { makeNpm } from './npm.mjs';
import { formats, reportOmitted } from './plan.mjs';
import { checkPortability, hasNewerGlibc } from './portability.mjs';
import { programFolder, writeProgram } from './program.mjs';
import { makeRpm } from './rpm.mjs';
import { sourceDate } from './source-date.mjs';
import { makeStamped, sourcesDigest } from './stamp.mjs';
import { readUpstreamUws } from './upstream-uws.mjs';

/**
 * @typedef {import('./plan.mjs').Plan} Plan
 * @typedef {import('./upstream-uws.mjs').Release} Uws
 * @typedef {object} Options
 * @property {string} out
 * @property {boolean} fast
 * @property {string} [uws] the path of a release of uWebSockets.js
 * @property {{ url: string, key: string }} [release] where `setup` and `upgrade` download, and whose signature they accept
 */

const makers = { deb: makeDeb, rpm: makeRpm, archive: makeArchive };

/** @type {(plan: Plan) => void} */
export function checkPlan({ refused }) {
  checkPrerequisites();
  if (refused.length > 0) fail(`cannot build here:\n  ${refused.join('\n  ')}`);
}

/** @type {(plan: Plan, options: Options) => Promise<void>} */
export async function buildPackages(plan, { out, fast, release, uws: uwsPath }) {
  checkPlan(plan);
  // All builds of packages work in build/package.
  const lock = await lockCheckout('package');
  mkdirSync(out, { recursive: true });
  const seconds = sourceDate();
  // dpkg-deb and the generation of manual pages use this variable.
  process.env.SOURCE_DATE_EPOCH = String(seconds);
  const uws = uwsPath === undefined ? undefined : upstreamUws(uwsPath, plan);
  const stamp = { sources: sourcesDigest(), hasOwnUws: uws !== undefined };
  const finish = (folder) => finishProgram(folder, release);

  await step('Building for this machine', buildAll);
  const withNode = plan.formats.filter((format) => format !== 'npm');
  for (const architecture of withNode.length > 0 ? plan.architectures : []) {
    const how = { ...(await buildProgram(architecture, uws, finish)), architecture, seconds, fast };
    for (const format of withNode) {
      const make = (/** @type {string} */ folder) => makers[format]({ ...how, out: folder });
      await step(`The ${formats[format].title} for ${architecture}`, () => makeStamped(out, make, stamp));
    }
  }
  if (plan.formats.includes('npm'))
    await step(`The npm package for ${plan.compilable.join(' and ')}`, () => makeNpm(out, cpusOf(plan), uws, finish));
  lock.release();
  reportOmitted(plan);
}

/** @type {(architecture: string, uws: Uws | undefined, finish: (folder: string) => void) => Promise<{ program: string, node: string }>} */
async function buildProgram(architecture, uws, finish) {
  const cpu = architectures[architecture].node;
  if (architecture !== ownArchitecture()) await step(`Compiling for ${architecture}`, () => crossCompile(cpu));
  await step(`Node.js ${bundledNodeVersion()} for ${architecture}`, () => {
    const { abi } = bundledNode(architecture);
    if (uws === undefined) makeUws(uwsTargets.filter((target) => target.arch === cpu && target.abi === abi));
  });
  const [program, node] = [programFolder(architecture), bundledNode(architecture)];
  await step(`Program for ${architecture}`, async () => {
    await writeProgram(program, architecture, node, uws);
    finish(program);
  });
  return { program, node: node.folder };
}

/** @type {(folder: string, release: Options['release']) => void} */
function finishProgram(folder, release) {
  // On a newer system, the compiler adds newer symbols by itself. Its packages still serve hosts of that age.
  checkPortability(folder, { onlyWarns: release === undefined && hasNewerGlibc() });
  if (release !== undefined)
    writeFileSync(join(folder, 'keys', 'release.json'), `${JSON.stringify(release, null, 2)}\n`);
}

/**
 * Runs a step, and prints its duration and the file that it returns.
 * @type {(what: string, make: () => unknown) => Promise<string | undefined>}
 */
async function step(what, make) {
  const start = performance.now();
  process.stdout.write(`${what} …\n`);
  const file = await Promise.resolve()
    .then(make)
    .catch((error) => fail(error.message));
  const took = `${((performance.now() - start) / 1000).toFixed(1)} s`;
  const size =
    file === undefined ? '' : `: ${relative(process.cwd(), file)}, ${(statSync(file).size / 2 ** 20).toFixed(1)} MiB`;
  process.stdout.write(`${what}${size} (${took})\n`);
  return file;
}

/** @type {(arch: string) => Promise<void>} */
async function crossCompile(arch) {
  const lock = await lockCheckout();
  await buildNative({ arch, lock });
  lock.release();
}

/** @type {(plan: Plan) => string[]} */
function cpusOf({ compilable }) {
  return compilable.map((name) => architectures[name].node);
}

/**
 * Reads the release for all wanted packages, so that a mistake shows before anything is built.
 * @type {(path: string, plan: Plan) => Uws}
 */
function upstreamUws(path, plan) {
  const targets = plan.formats.includes('npm')
    ? uwsTargets.filter(({ arch }) => cpusOf(plan).includes(arch))
    : plan.architectures.map((name) => ({ arch: architectures[name].node, abi: bundledNode(name).abi }));
  try {
    return readUpstreamUws(resolve(path), targets);
  } catch (error) {
    return fail(`--uws ${path}: ${error.message}`);
  }
}
