import { describe, expect, it } from 'vitest';
import type { Release } from '../../src/apps/model/release.ts';
import { variablesOf } from '../../src/cli/apps/variables/environment.ts';
import { variableLines } from '../../src/cli/apps/variables/text.ts';
import { Shop } from '../apps/scheduled.ts';
import { processOf, releaseOf } from '../support/model-cluster.ts';

const environTemplates = { LINK: `\${MAIN_DB_HOST}:\${MAIN_DB_PORT} \${WEB_PORT} \${STELLWERK_RELEASE} \${OTHER}` };
const secretFiles = { '/run/key': { secret: 'KEY', mode: 0o400, user: 0, group: 0 } };
const release: Release = releaseOf('a', {
  secrets: { SHARED: 's', KEY: 'k', WEB_PORT: 'p' },
  processes: {
    web: processOf('w', { instances: 1, environTemplates, secrets: ['*'], sealed: { OWN: 'o' } }),
    'main-db': processOf('d', { volumes: ['data'], secrets: ['SHARED', 'UNSET'], secretFiles }),
    worker: processOf('w', { port: 'none', ownAddresses: ['WEB_HOST'] }),
    service: processOf('s', { ownEnviron: true, environTemplates, secrets: [], sealed: { SHARED: 'own' } }),
  },
});

describe('the variables of a program', () => {
  it('are those that the scheduler gives it', async () => {
    const shop = new Shop(1);
    await shop.deploy(release);
    const { specs, doors = {} } = shop.state.apps.shop ?? {};
    const facts = { release, variables: [], about: specs?.r1?.variables ?? {}, ports: doors, showsValues: true };
    type Config = Readonly<Record<'environ' | 'secret-environ', object | undefined>>;
    const nodes = shop.parents[0]?.nodes as unknown as {
      h1: { roles: { shop: { processes: Record<string, Config> } } };
    };
    const configs = Object.entries(nodes.h1.roles.shop.processes);
    expect(configs).toHaveLength(4);
    for (const [instance, config] of configs) {
      const secrets = Object.keys(config['secret-environ'] ?? {}).map((name) => [name, null]);
      const listed = variablesOf(facts, instance.replace(/-r1-\d+$/, '')).map(({ name, value }) => [name, value]);
      expect(Object.fromEntries(listed), instance).toEqual({ ...config.environ, ...Object.fromEntries(secrets) });
    }
  });

  const variables = [
    { name: 'MODE', programs: ['web'], isSealed: false, value: 'a\nb' },
    { name: 'SHARED', programs: ['web'], isSealed: false, value: 'overridden' },
  ];
  const processes = { web: processOf('w', { port: 'none', environTemplates }), mail: processOf('w', { port: 'none' }) };
  const small = { release: releaseOf('a', { processes, secrets: { SHARED: 's' } }), variables, about: {}, ports: {} };

  it('are listed once for all programs that have the same value', () => {
    const all = variablesOf({ ...small, showsValues: true }).filter(({ name }) => name !== 'LINK');
    expect(variableLines(all, ['mail', 'web'], true)).toEqual([
      '  name    source   for  value',
      '  MODE    release  web  "a\\nb"',
      '  SHARED  secret   all  (encrypted)',
    ]);
  });

  it('have no values for a viewer, even if the agent has sent them', () => {
    expect(variablesOf({ ...small, showsValues: false }).map(({ value }) => value)).toEqual([null, null, null]);
  });
});
