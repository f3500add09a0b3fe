// Which tests a set of changed files selects, and how strongly.
import { basename, dirname } from 'node:path';
import { outsideProduct, subjects } from './subjects.mjs';
import { nativeTests, tierOf } from './tiers.mjs';

/**
 * Each way in which a path selects tests divides one point among them. So a test that alone covers a change comes before
 * those that share a helper or a large subject.
 * @param {readonly string[]} changed
 * @param {ReadonlyMap<string, ReadonlySet<string>>} uses What each test uses.
 * @returns {Map<string, number>} Lacks the tests that are not selected.
 */
export function relevanceOf(changed, uses) {
  const points = new Map();
  for (const group of changed.flatMap((path) => groupsOf(path, uses)))
    for (const test of group) points.set(test, (points.get(test) ?? 0) + 1 / group.length);
  return points;
}

/**
 * @param {string} path
 * @param {ReadonlyMap<string, ReadonlySet<string>>} uses
 * @returns {string[][]}
 */
function groupsOf(path, uses) {
  const tests = [...uses.keys()];
  const names = [path, ...foldersOf(path).flatMap((folder) => [folder, `${folder}/`])];
  const users = tests.filter((test) => names.some((name) => uses.get(test).has(name)));
  const isFixture = /\.tsx?$/.test(path) ? users.length === 0 && !path.endsWith('.test.ts') : !path.endsWith('.md');
  if (path.startsWith('test/') && isFixture) return [users, neighboursOf(path, uses)];
  if (outsideProduct.test(path)) return [users];
  const ofSubjects = subjects
    .filter(([sources]) => sources.some((source) => path.startsWith(source)))
    .map(([, starts]) => tests.filter((test) => starts.some((start) => belowTier(test).startsWith(start))));
  const words = path.replace(/\.\w+$/, '').split('/');
  const namesakes = [...new Set(ofSubjects.flat())].filter((test) => words.includes(basename(test, '.test.ts')));
  const native = path.startsWith('native/') ? tests.filter((test) => test === nativeTests) : [];
  const ofWhole = tests.filter((test) => tierOf(test).isBroad && test !== nativeTests);
  return [users, namesakes, native, ...(ofSubjects.length > 0 ? [...ofSubjects, ofWhole] : [tests])];
}

/**
 * Nothing imports a fixture or a script. It belongs to the code in the nearest folder that has any.
 * @param {string} path
 * @param {ReadonlyMap<string, ReadonlySet<string>>} uses
 * @returns {string[]}
 */
function neighboursOf(path, uses) {
  for (const folder of foldersOf(path)) {
    const found = [...uses].filter(([, used]) => [...used].some((file) => dirname(file) === folder));
    if (found.length > 0) return found.map(([test]) => test);
  }
  return [];
}

/**
 * @param {string} path
 * @returns {string[]} The nearest first, without the top one.
 */
function foldersOf(path) {
  const folder = dirname(path);
  return folder.includes('/') ? [folder, ...foldersOf(folder)] : [];
}

/**
 * @param {string} test
 * @returns {string}
 */
export function belowTier(test) {
  return test
    .split('/')
    .slice(tierOf(test).name === 'unit' ? 1 : 2)
    .join('/');
}
