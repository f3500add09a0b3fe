import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Ajv } from 'ajv';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { assembleManifest } from '../../../src/apps/project/manifest/assemble.ts';
import { checkCron } from '../../../src/apps/project/manifest/cron.ts';
import { manifestSchema } from '../../../src/apps/project/manifest/keys.ts';
import type { Manifest } from '../../../src/apps/project/manifest/manifest.ts';
import { errorOf } from '../../../src/apps/project/manifest/manifest.ts';
import type { ManifestValues } from '../../../src/apps/project/manifest/read.ts';
import { readManifest } from '../../../src/apps/project/manifest/read.ts';
import { manifestJsonSchema } from '../../../src/apps/project/manifest/reference.ts';
import type { SourceMap } from '../../../src/config/plain-values.ts';
import { readValues } from '../../../src/config/plain-values.ts';
import { packageRoot } from '../../../src/native/load.ts';

function read(text: string): Manifest {
  return readManifest(Buffer.from(text));
}

describe('stellwerk.yaml', () => {
  it.each([
    ['', ['web']],
    ['processes: {a: , b: }', ['a', 'b']],
    ['environ: {A: b}\nprocesses: {a: }', ['a']],
    ['http: a.test\nprocesses: {db: }', ['web', 'db']],
  ])('%j has the processes %j', (text, names) => {
    expect(read(text).processes.map(({ name }) => name)).toEqual(names);
  });

  it('gives top-level keys to web and normalises values', () => {
    const text = `http: [Bücher.Example./shop/, "*.a.test", /api]
_note: ignored
cpu_limit: 2
processes:
  web: {memory: 1.5 GiB, reaches: [10.0.0.7, billing/api, s3/server:8333], update: {ready_within: 2 min, watch: 0}}`;
    expect(read(text).processes[0]?.keys).toMatchObject({
      http: [{ domain: 'xn--bcher-kva.example', path: '/shop' }, { domain: '*.a.test', path: '/' }, { path: '/api' }],
      cpuLimit: 2,
      memory: 1.5 * 1024 ** 3,
      reaches: ['10.0.0.7/32', 'billing/api', 's3/server:8333'],
      update: { readyWithin: 120_000, watch: 0 },
    });
  });

  it.each([
    ['name: a\ninstanses: 3', /^stellwerk.yaml:2:1: instanses: unknown key.*did you mean instances\?$/],
    ['env: {A: b}', /env: unknown key.*did you mean environ\? Example: {2}environ: \{/],
    ['domain: a.test', /did you mean http\? Example: {2}http: /],
    ['processes: {web: {replicas: 2}}', /did you mean instances\? Example/],
    ['healthcheckPath: /up', /did you mean check\? Example/],
    ['jobs: {j: {run: x, schedule: "@daily"}}', /did you mean at\? Example/],
    ['volumes: [data:/data]', /a list; expected a mapping.*Example: {2}volumes: \{\//],
    ['name: router', /reserved/],
    ['memory: 512', /at least 4Mi/],
    ['http: https://a.test', /without scheme/],
    ['http: false', /or none/],
    ['http: "a.test/x;y"', /expected DOMAIN/],
    ['http: [none, a.test]', /cannot be combined/],
    ['update: {watch: 10}', /with its unit/],
    ['files: ["../x"]', /without \.\./],
    ['reaches: [10.0.0.0/33]', /IPv4 network/],
    ['reaches: [s3/server:65536]', /APP\/PROCESS:PORT/],
    ['volumes: {/data: d}\ninstances: 2', /:2:1: instances: .*at most one/],
    ['port: none\ncheck: /', /cannot be checked/],
    ['cpu: 1\nprocesses: {web: {cpu: 2}}', /:1:1: cpu: processes.web has this key too/],
    ['processes:\n a: {after: b}', /:2:.*after: there is no process b; the app has a/],
    ['after: j\njobs: {j: {run: x, at: "@daily"}}', /:1:.*there is no process j/],
    ['after: web', /:1:.*web would wait for itself: web after web/],
    ['processes:\n a: {after: [c, b]}\n b: {after: a}\n c:', /:2:.*a after b after a\n.*:3:.*b after a after b$/],
    ['http: a.test\nredirects: a.test', /already used by http/],
    ['jobs: {web: {run: x, at: "@daily"}}', /name web is already used/],
    ['jobs: {a: {at: "@daily"}}', /needs run or command/],
    ['jobs:\n a: {run: x, at: "0 24 * * *"}', /:2:.*hour "24"; expected 0 to 23/],
  ])('refuses %j', (text, message) => {
    expect(() => read(text)).toThrow(message);
  });

  it('has a JSON Schema that accepts the examples and refuses unknown keys', () => {
    const isValid = new Ajv({ allowUnionTypes: true, strictTypes: false }).compile(manifestJsonSchema());
    const top = join(packageRoot(), 'examples/deploy');
    const names = readdirSync(top).filter((name) => !['README.md', 'compose', 'dockerfile', 'static'].includes(name));
    for (const name of names)
      expect(isValid(parse(readFileSync(join(top, name, 'stellwerk.yaml'), 'utf8')))).toBe(true);
    expect(isValid({ processes: { web: { instanses: 3 } } })).toBe(false);
  });
});

describe('a manifest from the values of a converter', () => {
  const map = {
    file: 'compose.yaml',
    places: new Map([
      ['processes.db', { line: 2, column: 3, key: 'services.db' }],
      ['processes.db.memory', { line: 4, column: 5, key: 'services.db.mem_limit' }],
      ['processes.db.instances', { file: 'override.yaml', line: 7, column: 9 }],
    ]),
  };

  it('equals the manifest with the same text', () => {
    const values = {
      environ: { EMPTY: '', WORD: 'null', NUMBER: 1, FLAG: true },
      processes: { web: {}, db: { run: ['db', ''], cpu: 0.5, memory: '1Gi', port: null, update: { watch: '5s' } } },
      jobs: { clean: { run: 'clean', at: '@daily' } },
    };
    const { keys, processes } = manifestFromValues(values, map);
    expect(keys).toEqual(read(JSON.stringify(values)).keys);
    expect(Object.fromEntries(keys.environ ?? [])).toEqual({ EMPTY: '', WORD: 'null', NUMBER: '1', FLAG: 'true' });
    expect(processes.map(({ name }) => name)).toEqual(['web', 'db']);
  });

  it('reports all invalid values at their places, or at the nearest known one', () => {
    const values = { tls: 'on', processes: { db: { memory: '1', instances: -1, port: 0 } } };
    expect(() => manifestFromValues(values, map)).toThrow(
      [
        'compose.yaml: tls: "on"; expected one of auto, own, off; did you mean own?',
        'compose.yaml:2:3: services.db: "0"; expected a port from 1 to 65535, detect or none',
        'compose.yaml:4:5: services.db.mem_limit: "1"; expected a size of at least 4Mi, such as 256Mi or 2Gi',
        'override.yaml:7:9: processes.db.instances: "-1"; expected a count from 0 to 1000',
      ].join('\n'),
    );
  });

  it('follows the rules between keys', () => {
    expect(() => manifestFromValues({ processes: { db: { volumes: { '/a': 'a' }, instances: 2 } } }, map)).toThrow(
      /^override.yaml:7:9: .*at most one instance, .*storage: \{\w+: \{shared: true\}\}$/,
    );
  });

  it('gives the build the places for its plan and its errors', () => {
    const { originOf, errorAt } = manifestFromValues({ processes: { db: { instances: 2 } } }, map);
    expect(originOf('processes.db.instances')).toBe('override.yaml:7');
    expect(errorAt('processes.db.run', 'no program').message).toBe('compose.yaml:2:3: services.db: no program');
  });
});

describe('the times of a job', () => {
  it.each(['@daily', '*/15 0-6/2,23 1 jan-mar mon,7', '5/10 * * * *', '0 0 29 2 *', '0 0 31 2 fri'])(
    'may be %s',
    (value) => {
      expect(checkCron(` ${value.toUpperCase().replace(' ', '\t ')}`)).toEqual({ value });
    },
  );

  it.each([
    '@reboot',
    '* * * *',
    '* * * * * *',
    '*/0 * * * *',
    '5-1 * * * *',
    '1, * * * *',
    '* * 0 * *',
    '* * * mon *',
    '0 0 30 2 *',
  ])('may not be %s', (text) => expect(checkCron(text)).toHaveProperty('problem'));
});

/** As a converter does it. */
function manifestFromValues(values: ManifestValues, map: SourceMap) {
  const loaded = readValues(values, map, manifestSchema);
  if (loaded.kind === 'refused') throw errorOf(loaded.problems);
  return assembleManifest(loaded.value, loaded.problemAt);
}
