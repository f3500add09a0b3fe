// The commands that run tests, and the files of each.
import { nativeTests, testFiles, tierOf } from './tiers.mjs';
import { hasLongVariant } from './uses.mjs';

const systemTiers = ['system', 'integration', 'timed', 'core', 'packages'];

/** @type {Readonly<Record<string, { command: string, has: (tier: string, file: string) => boolean }>>} */
export const suites = {
  quick: { command: 'npm test', has: (tier) => tier === 'unit' || tier === 'demo' },
  core: { command: 'npm run test:core', has: (tier) => tier === 'core' },
  // It runs those that changes select.
  gate: { command: 'npm run test:gate', has: (tier) => systemTiers.includes(tier) },
  system: { command: 'npm run test:system', has: (tier) => systemTiers.includes(tier) },
  long: {
    command: 'npm run test:long',
    has: (tier, file) => isLongOnly(file) || file === nativeTests || (tier !== 'examples' && hasLongVariant(file)),
  },
  examples: { command: 'npm run test:examples', has: (tier) => tier === 'examples' },
};

/**
 * @param {string} file
 * @returns {boolean}
 */
export function isLongOnly(file) {
  return ['long', 'guest'].includes(tierOf(file).name);
}

/** The environment of `npm run test:long`. */
export const longEnv = { STELLWERK_THOROUGH: '1', STELLWERK_SWARM_SEEDS: '1000', STELLWERK_MODEL_SEEDS: '5000' };

/**
 * @param {string} suite
 * @param {readonly string[]} filters Parts of paths. With `npm test`, they select among the files of all tiers.
 * @returns {string[]}
 */
export function filesOf(suite, filters) {
  const matches = (/** @type {string} */ file) => filters.length === 0 || filters.some((part) => file.includes(part));
  const has = (/** @type {string} */ file) => {
    const tier = tierOf(file).name;
    if (suite !== 'quick' || filters.length === 0) return suites[suite].has(tier, file);
    // These take long, so a word such as `vagga` must not select them.
    return !['long', 'guest', 'examples'].includes(tier) || filters.some((part) => part.startsWith(`test/${tier}`));
  };
  return testFiles().filter((file) => matches(file) && has(file));
}
