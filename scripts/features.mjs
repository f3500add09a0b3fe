// Derives the registries from the list of features (import-rules.mjs), and from what their files export. Each is a file
// of its own, so that a bundle gets only its part of a feature.
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { features } from './import-rules.mjs';
import { root } from './run.mjs';

const notice = '// Generated from the features in scripts/import-rules.mjs by npm run generate; do not edit.\n';

/**
 * By file: its constants. Each collects the export `from` of the first of `files` that has it in a feature.
 * `as` says how: a list of the values, one list of all their items, or one object with all their fields.
 * @type {Record<string, { name: string, from: string, files: string[], as: keyof typeof collect }[]>}
 */
const collections = {
  'src/agent/parts/features.generated.ts': [
    { name: 'featureStarts', from: 'start', files: ['agent.ts'], as: 'values' },
    { name: 'featureOperations', from: 'operations', files: ['agent.ts'], as: 'fields' },
  ],
  'src/agent/operations/features.generated.ts': [
    { name: 'featureInputs', from: 'operationInputs', files: ['contract.ts'], as: 'fields' },
  ],
  'src/agent/problems/features.generated.ts': [
    { name: 'featureChecks', from: 'checks', files: ['problems.ts'], as: 'items' },
  ],
  // Commands load the kinds too. In a file of their own, they come without what the checks import.
  'src/agent/problems/kinds/features.generated.ts': [
    { name: 'featureKinds', from: 'kinds', files: ['problems/kinds.ts', 'problems.ts'], as: 'fields' },
  ],
  'src/cli/program/features.generated.ts': [
    { name: 'featureCommands', from: 'commands', files: ['command.ts'], as: 'fields' },
  ],
};

/** @type {Record<'values' | 'items' | 'fields', (names: string[]) => string>} */
const collect = {
  values: (names) => `[\n${names.map((name) => `  ${name},\n`).join('')}]`,
  items: (names) => collect.values(names.map((name) => `...${name}`)),
  fields: (names) => `{\n${names.map((name) => `  ...${name},\n`).join('')}}`,
};

/** @type {(file: string) => string[]} The features that have this file. */
export function featuresWith(file) {
  return features.filter((name) => existsSync(join(root, 'src/features', name, file)));
}

/** @returns {Promise<Record<string, string>>} The texts by their paths. */
export async function registries() {
  const workers = collect.values(featuresWith('worker.ts').map((name) => `'${name}'`));
  return {
    ...Object.fromEntries(Object.keys(collections).map((path) => [path, registryAt(path)])),
    // The help and the completion need the names without the definitions.
    'src/cli/program/summaries.generated.ts': `${notice}\nexport const featureSummaries = ${await summaries()} as const;\n`,
    'src/cli/host/doctor/features.generated.ts': `${notice}\nexport const featureWorkers = ${workers};\n`,
  };
}

/** @type {(path: string) => string} */
function registryAt(path) {
  const parts = collections[path].map(({ name, from, files, as }) => {
    const found = features.flatMap((feature) => {
      const file = files.map((each) => join('src/features', feature, each)).find((each) => hasExport(each, from));
      const alias = `${from}-of-${feature}`.replace(/-(.)/g, (_, letter) => letter.toUpperCase());
      return file === undefined ? [] : { alias, file };
    });
    return {
      imports: found.map(
        ({ alias, file }) => `import { ${from} as ${alias} } from '${relative(dirname(path), file)}';\n`,
      ),
      constant: `\nexport const ${name} = ${collect[as](found.map(({ alias }) => alias))};\n`,
    };
  });
  return [notice, ...parts.flatMap(({ imports }) => imports), ...parts.map(({ constant }) => constant)].join('');
}

/** @type {(file: string, name: string) => boolean} */
function hasExport(file, name) {
  const declaration = new RegExp(`^export (const|function) ${name}\\b`, 'm');
  return existsSync(join(root, file)) && declaration.test(readFileSync(join(root, file), 'utf8'));
}

async function summaries() {
  const modules = await Promise.all(
    featuresWith('command.ts').map((name) => import(join(root, 'src/features', name, 'command.ts'))),
  );
  const entries = modules.flatMap(({ commands }) => Object.entries(commands));
  return JSON.stringify(Object.fromEntries(entries.map(([name, { summary }]) => [name, summary])), null, 2);
}
