// Checks the direction of imports (import-rules.mjs). Biome sees only the text of a relative path, so its rules cannot
// tell apps/model from storage/model.
import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import * as rules from './import-rules.mjs';
import { fail, root } from './run.mjs';

/** @typedef {Pick<typeof rules, 'layers' | 'bans'>} Rules */

const rulesFile = 'scripts/import-rules.mjs';
/** Biome gives each import and export statement its own lines, so a text that quotes one does not match. */
const relativeImport = /(?:^(?:import|export)\b[^;'=]*?\bfrom |^import |\bimport\(\s*)'(\.\.?\/[^']+)'/gm;

/**
 * One message for each import that breaks a rule, and for each file that has no layer.
 * @param {string} file Its path from the root of the repository.
 * @param {string} text
 * @param {Rules} [given]
 * @returns {string[]}
 */
export function importFaults(file, text, given = rules) {
  if (file.startsWith('src/') && placeOf(file, given) === undefined)
    return [`${file} belongs to no layer. Add its folder to the list in ${rulesFile}, after all that it imports.`];
  return [...text.matchAll(relativeImport)].flatMap(({ 0: statement, 1: path = '', index }) => {
    const target = join(dirname(file), path);
    const advice = adviceOn(file, target, given);
    if (advice === undefined) return [];
    return `${file}:${text.slice(0, index + statement.length).split('\n').length} imports ${target}. ${advice}`;
  });
}

/** @type {(file: string, target: string, given: Rules) => string | undefined} */
function adviceOn(file, target, given) {
  const ban = given.bans.find(({ from, to }) => from.test(file) && to.test(target));
  if (ban !== undefined) return ban.advice;
  const [from, to] = [placeOf(file, given), placeOf(target, given)];
  if (from === undefined || to === undefined || from.layer === to.layer) return undefined;
  const remedy = 'Move what both need to a layer that both may import, or let the caller pass it in.';
  if (from.layer.only === undefined) {
    if (given.layers.indexOf(to.layer) < given.layers.indexOf(from.layer)) return undefined;
    return `${from.path} comes before ${to.path} in ${rulesFile}, and imports only earlier layers. ${remedy}`;
  }
  const allowed = [...new Set(importable(from.path, given))].sort();
  if (allowed.includes(to.path)) return undefined;
  return `${from.path} may import only ${allowed.join(', ') || 'itself'} (${rulesFile}). ${remedy}`;
}

/** @type {(path: string, given: Rules) => string[]} */
function importable(path, given) {
  const { only = [] } = given.layers.find(({ paths }) => paths.includes(path)) ?? {};
  return only.flatMap((other) => [other, ...importable(other, given)]);
}

/** @type {(file: string, given: Rules) => { path: string, layer: rules.Layer } | undefined} */
function placeOf(file, { layers }) {
  if (!file.startsWith('src/')) return undefined;
  for (let path = file.slice('src/'.length).replace(/\.\w+$/, ''); path !== '.'; path = dirname(path)) {
    const layer = layers.find(({ paths }) => paths.includes(path));
    if (layer !== undefined) return { path, layer };
  }
  return undefined;
}

if (import.meta.main) {
  const files = ['src', 'web/src', 'test'].flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
      .filter((name) => /\.(tsx?|mjs)$/.test(name) && !/(^|\/)fixtures\//.test(name))
      .map((name) => join(folder, name)),
  );
  const faults = files.sort().flatMap((file) => importFaults(file, readFileSync(join(root, file), 'utf8')));
  if (faults.length > 0) fail(`imports against the direction:\n${faults.join('\n')}`);
}
