// The direction of imports, and the list of the features. scripts/check-imports.mjs enforces the first, and
// `npm run generate` derives the registries from the second (scripts/features.mjs).

/**
 * @typedef {object} Layer
 * @property {readonly string[]} paths Folders or files below src/, without `.ts`. They may import each other.
 * @property {readonly string[]} [only] It may import only these layers, and all that they may import.
 */

/** @type {(path: string, ...only: string[]) => Layer} */
const only = (path, ...only) => ({ paths: [path], only });

/**
 * A file belongs to the longest path that contains it, and imports only from its own layer and from earlier ones. That
 * holds for types too.
 *
 * A line `features/NAME` registers a feature, and is the place of all its files that no line with `*` covers. Within a
 * line with `*`, the features have the order of their own lines.
 * @type {readonly (string | Layer)[]}
 */
const list = [
  only('base'),
  only('formats', 'base'),
  only('config', 'formats'),
  only('native', 'formats'),
  only('ssh', 'base'),
  only('terminal', 'base'),
  only('http', 'native'),
  only('oci', 'config', 'http'),
  only('cluster', 'http'),
  only('datacenters', 'cluster'),
  only('client', 'http'),
  only('vagga', 'oci', 'terminal'),
  only('lithos', 'oci', 'ssh', 'terminal'),
  only('cantal', 'cluster', 'config'),
  only('verwalter', 'config', 'datacenters', 'terminal'),
  only('sync', 'client', 'lithos', 'cantal', 'verwalter'),

  'apps/model',
  'features/*/model',
  'apps/storage/model',
  'apps/views',
  'features/databases',
  'apps/changes',
  'apps/project',
  'apps/router',
  'apps/setup',
  'apps/usage',
  'apps/storage',
  'apps/host',
  'apps/policy',
  'features/ingress',
  'features/certificates',
  'features/backups',
  'apps/forecast',
  'apps/deployment',
  'apps/simulate',

  'agent/daemon',
  'agent/tree',
  'agent/options',
  'agent/metrics',
  'agent/host-pages',
  'agent/logs',
  'agent/forward',
  'agent/records',
  'agent/problems/model',
  'features/log-drains',
  'features/*/problems',
  'agent/problems',
  'agent/overview',
  'agent/removal',
  'agent/drain/model',
  'agent/peers',
  'agent/containers',
  'agent/exec',
  'agent/invitations',
  'agent/upgrade',
  'agent/operations',
  'agent/drain',
  'features/access',
  'features/alerts',
  'features/sites',
  'features/builder',
  'agent/events',
  'agent/reading',
  'agent/http-threads',
  'agent/node',
  'features/*/agent',
  'agent/apps',
  'agent/app-api',
  'agent/parts',
  { paths: ['agent/agent', 'agent/cantal-agent', 'agent/commands', 'agent/cantal-agent-command'] },

  'quickstart',
  // Commands share their options and texts, and the program loads them all.
  { paths: ['cli', 'features/*/command'] },
  only('sim', 'verwalter'),
];

/** The names of the features, in the order of the list. */
export const features = list.flatMap(
  (line) => (typeof line === 'string' && /^features\/([\w-]+)$/.exec(line)?.[1]) || [],
);

/** @type {(path: string) => readonly string[]} */
const expanded = (path) => (path.includes('*') ? features.map((name) => path.replace('*', name)) : [path]);

/** @type {readonly Layer[]} */
export const layers = list.flatMap((line) =>
  typeof line === 'string'
    ? expanded(line).map((path) => ({ paths: [path] }))
    : { ...line, paths: line.paths.flatMap(expanded) },
);

/** Rules beside the order. Paths begin at the root of the repository. */
export const bans = [
  {
    from: /^src\/(agent\/|features\/(?![^/]+\/command\b|builder\/source\/))/,
    to: /^src\/vagga\//,
    advice: 'The agent does not import vagga, which would add a build system to the daemon.',
  },
  {
    from: /^src\//,
    to: /^(bench|examples|test)\//,
    advice: 'The product does not import tests, benchmarks or examples. Move the shared code to src.',
  },
  {
    from: /^web\/src\//,
    to: /^src\/(cli\/|features\/[^/]+\/command\b)/,
    advice: 'The web UI imports only models: types and pure functions. Move the shared code to one.',
  },
  { from: /^test\//, to: /^bench\//, advice: 'Tests do not import benchmarks. Move the shared code to test/support.' },
];
