// Which tests exercise which source. Tests run the bundle, so their imports do not tell.

/**
 * Pairs of how source paths begin, and how the paths of their tests begin below the folder of their tier. A path belongs
 * to each pair that matches it. A path that matches none, such as one in src/base, selects all tests.
 * @type {readonly (readonly [sources: readonly string[], tests: readonly string[]])[]}
 */
export const subjects = [
  [
    ['src/vagga/', 'native/vagga/', 'native/hash/', 'native/network/', 'bin/vagga'],
    ['vagga/', 'dockerfile/'],
  ],
  [['src/oci/'], ['vagga/oci', 'dockerfile/', 'lithos/oci', 'deploy/images', 'deploy/official-images', 'compose/']],
  [
    ['src/lithos/', 'native/knot/', 'native/container/'],
    ['lithos/', 'container/', 'cluster/operate-containers', 'services', 'restart'],
  ],
  [['native/container/'], ['vagga/']],
  [['src/lithos/sleep/'], ['deploy/sleep']],
  [
    ['src/agent/operations/', 'src/agent/drain/', 'src/cli/remote/operations/'],
    ['storage/drain', 'deploy/commands', 'deploy/databases', 'ingress/ingress'],
  ],
  [
    [
      'src/apps/builder/',
      'src/agent/builder/',
      'src/cli/apps/builder/',
      'src/cli/apps/git/',
      'src/cli/host/builder-',
      'src/cli/host/ssh/',
    ],
    ['builder', 'git-push', 'apps/builder/', 'web/build-pages'],
  ],
  [['src/agent/exec/'], ['cluster/streams', 'deploy/databases']],
  [['src/agent/events/'], ['deploy/events']],
  [
    ['src/agent/log-drains/', 'src/cli/cluster/log-drains'],
    ['deploy/log-drains', 'agent/log-drains'],
  ],
  [['src/apps/policy/'], ['storage/standby', 'ingress/']],
  [
    ['src/lithos/doors/', 'src/lithos/dns/', 'src/lithos/netlink/', 'src/lithos/tunnel/'],
    ['network/', 'deploy/names', 'deploy/updates', 'firewalls'],
  ],
  [
    ['src/lithos/floating/', 'src/apps/ingress/', 'src/cli/cluster/ingress/'],
    ['ingress/', 'router/dns-challenges'],
  ],
  [
    ['src/lithos/volumes/', 'src/lithos/written/'],
    ['storage/volumes', 'deploy/images', 'compose/'],
  ],
  [
    ['src/lithos/logs/', 'src/agent/logs/'],
    ['cluster/container-logs', 'web/container-log'],
  ],
  [
    ['src/cantal/', 'native/scanner/', 'native/history/', 'clients/', 'src/agent/metrics/'],
    ['cantal/', 'scanner/', 'clients/', 'cluster/cantal-remote', 'agent/cantal-agent', 'web/cantal-', 'readers'],
  ],
  [
    ['src/verwalter/', 'templates/', 'examples/schedulers/'],
    [
      'verwalter/',
      'cluster/one-node',
      'cluster/render-',
      'cluster/self-healing',
      'upgrade/mixed-schedulers',
      'sim/',
      'web/role-pages',
      'web/time-travel',
      'web/verwalter-logs',
    ],
  ],
  [
    ['src/cluster/', 'src/sim/', 'src/agent/peers/', 'src/agent/removal/', 'src/cli/cluster/nodes/'],
    [
      'sim/',
      'cluster/forget',
      'cluster/self-healing',
      'network/',
      'deploy/faults',
      'upgrade/',
      'soak',
      'sync-gossip',
      'operations',
    ],
  ],
  [
    ['src/datacenters/', 'src/agent/datacenters/', 'src/cli/cluster/datacenters/', 'src/apps/standby/'],
    ['datacenters/', 'cluster/datacenters', 'ingress/sites', 'storage/standby', 'web/datacenters-page'],
  ],
  [
    ['src/sync/', 'native/sync/', 'src/cli/cluster/sync/'],
    ['sync', 'deploy/layers', 'deploy/holders', 'deploy/repeats'],
  ],
  [
    ['src/http/', 'src/agent/http-threads/'],
    ['http/', 'agent/', 'readers', 'web/login', 'cli/remote-commands'],
  ],
  [['src/config/'], ['config/', 'lithos/lithos', 'vagga/project', 'deploy/examples']],
  [['src/agent/'], ['agent/', 'cluster/', 'cli/remote-commands', 'deploy/pages']],
  [
    [
      'src/agent/access/',
      'src/agent/records/',
      'src/agent/invitations/',
      'src/cli/cluster/access/',
      'src/cli/apps/ci/',
    ],
    ['deploy/team', 'deploy/records', 'web/login', 'setup'],
  ],
  [
    ['src/agent/access/', 'src/cli/cluster/access/', 'src/http/access/', 'src/apps/router/', 'web/src/session/'],
    ['deploy/login', 'router/login'],
  ],
  [
    [
      'src/agent/apps/',
      'src/apps/host/',
      'src/apps/model/',
      'src/apps/policy/',
      'src/apps/changes/',
      'src/apps/deployment/',
      'src/apps/usage/',
      'src/apps/simulate/',
      'src/cli/apps/',
    ],
    [
      'deploy',
      'apps/',
      'agent/included-scheduler',
      'storage/commands',
      'storage/copies',
      'storage/volumes',
      'upgrade/',
    ],
  ],
  [
    ['src/apps/project/', 'src/apps/deployment/', 'src/cli/apps/deploy/', 'src/cli/apps/init', 'examples/deploy/'],
    [
      'apps/project/',
      'deploy/examples',
      'deploy/build-command',
      'deploy/source',
      'deploy/compose',
      'deploy/images',
      'deploy/repeats',
      'compose/',
      'tutorial',
    ],
  ],
  [
    [
      'src/apps/storage/',
      'src/cli/apps/volume/',
      'src/cli/apps/backups/',
      'src/cli/apps/disk/',
      'src/cli/host/pool/',
      'src/cli/host/backup/',
    ],
    ['storage/', 'logs/', 'cli/backup', 'backup-log', 'compose/full-disk', 'recovery', 'upgrade/'],
  ],
  [
    [
      'src/lithos/machine/',
      'src/lithos/tree/boot-wait',
      'src/apps/storage/replication/boot-check',
      'src/agent/peers/other-keys',
    ],
    ['provider.'],
  ],
  [
    ['src/apps/databases/', 'src/agent/databases/', 'src/cli/apps/db/'],
    ['deploy/database', 'databases/', 'logs/', 'storage/backups', 'storage/logs', 'storage/durability', 'backup-log'],
  ],
  [
    ['src/apps/router/', 'src/apps/certificates/'],
    ['router/', 'deploy/routing', 'deploy/updates', 'ingress/', 'proxies.'],
  ],
  [
    ['src/cli/cluster/', 'src/cli/program/', 'src/cli/remote/', 'src/client/', 'src/terminal/'],
    ['cli/', 'deploy/commands', 'deploy/feedback', 'cluster/operate-containers', 'tutorial'],
  ],
  [
    ['src/cli/host/', 'src/cli/install/', 'src/apps/setup/', 'src/ssh/'],
    [
      'cli/',
      'setup',
      'ssh-setup',
      'proxies.',
      'private-network',
      'provider.',
      'host',
      'firewalls',
      'operations',
      'recovery',
      'install-guide',
      'installer',
      'tutorial',
    ],
  ],
  [
    ['src/quickstart/', 'examples/quickstart/'],
    ['cli/quickstart-', 'quickstart', 'soak'],
  ],
  [['web/'], ['web/', 'deploy/pages', 'deploy/diagnosis', 'deploy/team', 'tutorial']],
  [
    ['packaging/', 'scripts/package/', 'scripts/release/', 'keys/'],
    [
      'archive',
      'booted',
      'build/',
      'contents',
      'debian-package',
      'deploy.',
      'host',
      'install-guide',
      'installer',
      'restart',
      'services',
      'setup',
      'ssh-setup',
      'proxies.',
      'cli/portable-package',
      'cli/release-tools',
    ],
  ],
];

/** A change of these selects only the tests that use the file. */
export const outsideProduct =
  /^(test|bench|docs|\.github|\.ci|scripts\/(tests|docs))\/|^scripts\/test\.mjs$|^[^/]+\.md$|^(biome|tsconfig)\b|^\.gitignore$/;
