// biome-ignore-all lint/suspicious/noTemplateCurlyInString: Compose has the same syntax for variables
import { describe, expect, it } from 'vitest';
import { loadCompose } from '../../../../../src/apps/project/compose/load/load.ts';
import type { LoadedCompose } from '../../../../../src/apps/project/compose/load/model.ts';
import { byteSize, durationMs } from '../../../../../src/apps/project/compose/load/units.ts';
import { formatProblem } from '../../../../../src/config/problem.ts';
import { type Project, withProject } from './project.ts';

function load(content: Project['content'] | string, options: Omit<Project, 'content'> = {}): LoadedCompose {
  return withProject(
    { content: typeof content === 'string' ? { 'compose.yaml': content } : content, ...options },
    loadCompose,
  );
}

function problemsOf({ problems }: LoadedCompose): readonly string[] {
  return problems.map((problem) => `${problem.kind} ${formatProblem(problem)}`);
}

describe('files', () => {
  it('uses the usual name with its override file, unless files are given', () => {
    const content = { 'docker-compose.yml': 'services: {}', 'docker-compose.override.yml': 'name: named' };
    expect(load(content)).toMatchObject({ files: Object.keys(content), hasName: true, model: { name: 'named' } });
    expect(load(content, { files: ['docker-compose.yml'] })).toMatchObject({ hasName: false, model: { name: 'shop' } });
  });

  it('reports each file that is missing', () => {
    expect(problemsOf(load({}))).toMatchInlineSnapshot(`
      [
        "missing-file compose.yaml: no Compose file; expected one of compose.yaml, compose.yml, docker-compose.yml, docker-compose.yaml, or the option -f",
      ]
    `);
    expect(problemsOf(load({}, { files: ['a.yml'], envFiles: ['b.env'] }))).toMatchInlineSnapshot(`
      [
        "missing-file a.yml: the file a.yml does not exist; create it or correct the path",
        "missing-file b.env: the file b.env does not exist; create it or correct the path",
      ]
    `);
  });

  it.each(['utf8', 'utf16le'] as const)('reads %s with a byte order mark and CRLF', (encoding) => {
    const windows = (text: string): Buffer => Buffer.from(`\ufeff${text.replaceAll('\n', '\r\n')}`, encoding);
    const { model, problems } = load({
      'compose.yaml': windows('services:\n  web:\n    image: $IMAGE\n    env_file: .env\n'),
      '.env': windows('export IMAGE=web\nQUOTED="a"\nIMAGE\n'),
    });
    expect(problems).toEqual([]);
    expect(model.services.web).toMatchObject({ image: 'web', environment: { IMAGE: 'web', QUOTED: 'a' } });
  });

  it('names a character that only looks like a space', () => {
    const { problems } = load('services:\n  web:\n    image:\u00a0web\n    user: app\n');
    expect(problems).toMatchObject([{ line: 3, message: expect.stringContaining('U+00A0') }]);
  });

  it('ignores a folder named .env, which is usually a Python environment', () => {
    expect(load({ 'compose.yaml': 'services: {}', '.env/pyvenv.cfg': '' }).problems).toEqual([]);
  });

  it('refuses aliases that multiply a file', () => {
    const levels = Array.from({ length: 12 }, (_, n) => `x-${n + 1}: &a${n + 1} [${`*a${n},`.repeat(9)}]`);
    expect(load(['x-0: &a0 a', ...levels].join('\n')).problems).toMatchObject([
      { message: expect.stringContaining('too large') },
    ]);
  });
});

describe('problems', () => {
  it('are all reported in one run, each once, with the valid rest of the model', () => {
    const loaded = load(`
      x-shared: &shared
        environment:
          KEY: \${KEY:?generate one with openssl}
      services:
        web:
          <<: *shared
          imgae: web
          ports: ["\${PORT:?}:80", "81:http", 82]
          volumes: ["uplods:/uploads"]
          env_file: web.env
          depends_on: [bd, tools]
          mem_limit: \${MEMORY:?}
        db:
          <<: *shared
          image: db:$TAG$TAG
          user: 1000
          command: migrate && serve
          labels:
            - a: b
          healthcheck: {interval: often}
          dns:
        tools: {image: tools, profiles: [debug]}
      volumes: {uploads: }
      cache: {image: cache}
    `);
    expect(problemsOf(loaded)).toMatchInlineSnapshot(`
      [
        "required-variable compose.yaml:3:10: services.web.environment.KEY: the required variable KEY is not set (generate one with openssl); set it in .env or in the environment",
        "unknown-key compose.yaml:7:5: services.web.imgae: unknown key; did you mean image?",
        "required-variable compose.yaml:8:13: services.web.ports[0]: the required variable PORT is not set; set it in .env or in the environment",
        "invalid compose.yaml:8:29: services.web.ports[1]: invalid port "81:http"; expected [[ADDRESS:]HOST_PORT:]PORT[/PROTOCOL] with ports up to 65535",
        "invalid compose.yaml:9:15: services.web.volumes[0]: the volume "uplods" is not defined; did you mean uploads?",
        "missing-file compose.yaml:10:15: services.web.env_file: the file web.env does not exist; create it or correct the path",
        "invalid compose.yaml:11:18: services.web.depends_on[0]: the service "bd" is not defined; did you mean db?",
        "invalid compose.yaml:11:22: services.web.depends_on[1]: the service "tools" is not active; add --profile debug",
        "required-variable compose.yaml:12:16: services.web.mem_limit: the required variable MEMORY is not set; set it in .env or in the environment",
        "invalid compose.yaml:16:11: services.db.user: expected a string, not 1000; put it in quotes",
        "invalid compose.yaml:19:9: services.db.labels[0]: expected a string, not a mapping; put it in quotes",
        "invalid compose.yaml:20:29: services.db.healthcheck.interval: expected a duration such as 30s or 1m30s, not "often"",
        "invalid compose.yaml:21:5: services.db.dns: no value; expected a string or a list, or remove the key",
        "unknown-key compose.yaml:24:1: cache: unknown key; move this service below the key services",
      ]
    `);
    expect(loaded.warnings.map(formatProblem)).toMatchInlineSnapshot(`
      [
        "compose.yaml:15:12: services.db.image: the variable TAG is not set, so it is empty; set it in .env or in the environment",
        "compose.yaml:17:14: services.db.command: the command ends at the first ; & | < or > outside of quotes, as in Compose, because no shell runs it; use sh -c '…' to run all of it",
      ]
    `);
    expect(loaded.model.services).toMatchObject({ web: { ports: [{ target: 82 }] }, db: { image: 'db:' } });
    expect(loaded.model.services.web).not.toHaveProperty('depends_on');
    expect(loaded.inactive).toEqual([{ name: 'tools', profiles: ['debug'] }]);
    expect(loaded.variables).toEqual(['KEY', 'MEMORY', 'PORT', 'TAG']);
  });

  it('do not follow from a file that cannot be read', () => {
    const loaded = load({
      'compose.yaml': 'include: [db.yml]\nservices: {web: {extends: {file: base.yml, service: a}, depends_on: [db]}}',
      'db.yml': 'services:\n\tdb: {image: db}',
    });
    expect(problemsOf(loaded)).toMatchInlineSnapshot(`
      [
        "missing-file compose.yaml:2:34: services.web.extends.file: the file base.yml does not exist; create it or correct the path",
        "invalid db.yml:2:1: a tab in the indentation; use spaces",
      ]
    `);
  });

  it('never contain the value of a variable', () => {
    const loaded = load({
      'compose.yaml': `
        services:
          web:
            image: \${ABSENT:?$S}
            command: $S "
            ports: [$S, {target: 1, host_ip: $S}]
            volumes: ["$S:/a", "$S:$S:$S:$S"]
            env_file: [$S, ./$S/a, bad.env, {path: .env, format: $S}]
            networks: [$S]
            depends_on: [$S]
            extends: $S
            extra_hosts: [$S]
            cgroup: $S
            cpus: $S
            dns_opt: $S
      `,
      '.env': 'S=hunter2',
      'bad.env': 'hunter2!\nA=a$hunter2\nB=${hunter2\nC="hunter2',
    });
    expect(loaded.problems).toHaveLength(19);
    expect(loaded.warnings).toHaveLength(1);
    expect(JSON.stringify([loaded.problems, loaded.warnings, loaded.variables])).not.toContain('hunter2');
  });
});

describe('without', () => {
  const text = `
    x-proxy: &proxy {TOKEN: "\${TOKEN:?}"}
    services:
      web: {image: web, depends_on: [proxy, db], links: ["proxy:front"]}
      db: {image: db}
      proxy: {image: "\${PROXY:?}", environment: *proxy, env_file: absent.env, unknown: 1, volumes: ["certs:/certs"]}
    volumes: {certs: }
  `;

  it('removes a service with its problems, its resources and the dependencies on it', () => {
    const { model, problems } = load(text, { without: ['proxy'] });
    expect(problems).toEqual([]);
    expect(Object.keys(model.services)).toEqual(['web', 'db']);
    expect(Object.keys(model.services.web!.depends_on!)).toEqual(['db']);
    expect([model.services.web!.links, model.volumes]).toEqual([undefined, undefined]);
  });

  it('suggests a name', () => {
    expect(problemsOf(load(text, { without: ['proxy', 'wbe'] }))).toMatchInlineSnapshot(`
      [
        "invalid compose.yaml: --without: no service "wbe"; did you mean web?",
      ]
    `);
  });

  it('keeps what another service extends', () => {
    const { model } = load('services: {a: {image: a}, b: {extends: a}}', { without: ['a'] });
    expect(Object.entries(model.services)).toMatchObject([['b', { image: 'a' }]]);
  });

  it('refuses to remove a service whose network another one uses', () => {
    const loaded = load('services: {vpn: {image: a}, b: {image: b, network_mode: "service:vpn"}}', {
      without: ['vpn'],
    });
    expect(problemsOf(loaded)).toMatchInlineSnapshot(`
      [
        "invalid compose.yaml:1:57: services.b.network_mode: needs the service "vpn", which --without removes; remove this line, or both services",
      ]
    `);
  });
});

describe('placeOf', () => {
  const { placeOf } = load({
    'compose.yaml': `
      include: [db/compose.yaml]
      x-shared: &shared
        user: app
      services:
        web:
          <<: *shared
          extends: {file: base.yml, service: base}
          env_file: web.env
          environment:
            - A=1
            - B=1
          ports:
            - 80-81
            - 90
          links: [db]
          dns: [
        a]
    `,
    'compose.override.yaml': 'services:\n  web:\n    environment:\n      B: 2',
    'base.yml': 'services:\n  base:\n    image: base',
    'web.env': '# comment\nC="two\nlines"\nD=1',
    'db/compose.yaml': 'services:\n  db:\n    image: db',
  });

  it.each([
    ['web', 'compose.yaml:5:3'],
    ['web.user', 'compose.yaml:3:9'],
    ['web.image', 'base.yml:3:12'],
    ['web.environment.A', 'compose.yaml:10:9'],
    ['web.environment.B', 'compose.override.yaml:4:10'],
    ['web.environment.D', 'web.env:4:1'],
    ['web.ports.1.target', 'compose.yaml:13:9'],
    ['web.ports.2', 'compose.yaml:14:9'],
    ['web.depends_on.db', 'compose.yaml:15:13'],
    ['web.dns.0', 'compose.yaml:17:3'],
    ['web.absent.key', 'compose.yaml:5:3'],
    ['db.image', 'db/compose.yaml:3:12'],
  ])('finds %s at %s', (path, place) => {
    const { file, line, column } = placeOf(['services', ...path.split('.')]);
    expect(`${file}:${line}:${column}`).toBe(place);
  });
});

describe('maskedAt', () => {
  const { maskedAt, model } = load(
    {
      'compose.yaml': `
        services:
          web:
            build: {args: [PASSWORD, "URL=a:$PASSWORD"]}
            command: serve --password="$PASSWORD" $FLAGS \${ABSENT:-default}
            healthcheck: {test: check $PASSWORD}
            env_file: web.env
            environment:
              - URL=db://\${ABSENT:-app}:\${ABSENT:-$PASSWORD}@db
              - CALLER
              - EMPTY=a$EMPTY
              - SWITCH=\${PASSWORD:+on}
            volumes: ["./$CALLER/data:/data"]
            secrets: [key]
            configs: [settings]
        secrets: {key: {environment: PASSWORD}}
        configs: {settings: {content: "password = $PASSWORD, $$5"}}
      `,
      '.env': 'PASSWORD=open sesame\nFLAGS=-a -b\nEMPTY=',
      'web.env': 'TOKEN=a$PASSWORD\nBLANK=',
    },
    { env: { CALLER: 'caller' } },
  );

  it.each([
    ['command.0', null],
    ['command.1', '--password=${PASSWORD}'],
    ['command.2', '${FLAGS}'],
    ['command.3', '${FLAGS}'],
    ['command.4', null],
    ['healthcheck.test.0', null],
    ['healthcheck.test.1', 'check ${PASSWORD}'],
    ['build.args.PASSWORD', '${PASSWORD}'],
    ['build.args.URL', 'a:${PASSWORD}'],
    ['environment.URL', 'db://app:${PASSWORD}@db'],
    ['environment.CALLER', '${CALLER}'],
    ['environment.TOKEN', '${TOKEN}'],
    ['environment.EMPTY', null],
    ['environment.BLANK', null],
    ['environment.SWITCH', null],
    ['volumes.0.source', expect.stringMatching(/\/shop\/\$\{CALLER\}\/data$/)],
    ['absent', null],
  ])('shows %s as %s', (path, expected) => {
    expect(maskedAt(['services', 'web', ...path.split('.')])).toEqual(expected);
  });

  it('covers the content of secrets and configs', () => {
    expect(model.secrets?.key?.content).toBe('open sesame');
    expect(maskedAt(['secrets', 'key', 'content'])).toBe('${PASSWORD}');
    expect(maskedAt(['configs', 'settings', 'content'])).toBe('password = ${PASSWORD}, $5');
  });
});

it('converts durations and sizes', () => {
  expect(['1h0m30s', '1.5ms', '0', '10', ''].map(durationMs)).toEqual([3_630_000, 1.5, 0, null, null]);
  expect(['1.5k', '2MiB', '100', '-1', 'm'].map(byteSize)).toEqual([1536, 2 ** 21, 100, -1, null]);
});
