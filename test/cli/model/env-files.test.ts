// A checkout without the env files of a Compose project, such as that of CI.
import { execFileSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import type { Release } from '../../../src/apps/model/release.ts';
import { writeArchive } from '../../apps/project/oci-archive.ts';
import { ModelCluster } from '../../support/model-cluster.ts';
import { modelCommands } from '../../support/model-commands.ts';

type Files = Readonly<Record<string, string>>;

/** `%` stands for a dollar sign. */
const composeOf = (web: string, rest = ''): string =>
  `services:\n  web: {image: ./v1.tar, ports: ["80:80"], ${web}}\n${rest}`.replaceAll('%', '$');

const passwords = composeOf('environment: {ADMIN: "%{ADMIN:-changeme}", MAIL: "%{MAIL}"}');
const dotEnv = { '.env': 'ADMIN=hunter2\nMAIL=hunter3\n' };

/** `ignored` are the files that only the laptop has. */
async function start(compose: string, ignored: Files, shared: Files = {}) {
  const commands = await modelCommands(new ModelCluster(1));
  const tracked = { 'compose.yaml': compose, 'stellwerk.yaml': 'name: shop\ninstances: 1\n', ...shared };
  const laptop = { cwd: commands.folder('laptop', { ...tracked, ...ignored }) };
  const ci = { cwd: commands.folder('ci', tracked) };
  for (const { cwd } of [laptop, ci])
    for (const content of ['v1', 'v2'])
      await writeArchive(join(cwd, `${content}.tar`), { Cmd: ['/server'] }, [{ name: 'server', mode: 0o755, content }]);
  const serving = async (app = 'shop'): Promise<Release> => {
    const { release, releases } = await commands.app(app);
    return commands.model.releases[app]![releases.find(({ number }) => number === release)!.id]!.release;
  };
  const commit = (text: string): void => {
    for (const name of ['laptop', 'ci']) commands.folder(name, { 'compose.yaml': text });
  };
  /** Makes the first release one without a record of its variables. The state has a copy of it. */
  const forgetRecord = async (): Promise<void> => {
    for (const release of [await serving(), commands.model.state!.apps.shop!.specs.r1!])
      Reflect.deleteProperty(release, 'sourceEnv');
  };
  return { ...commands, laptop, ci, serving, commit, forgetRecord };
}

describe('a checkout without its env files', () => {
  it.each<[string, string, Files, Files?]>([
    ['variables with and without a default', passwords, dotEnv],
    ['env_file', composeOf('env_file: .env'), { '.env': 'Z=hunter2\nEMPTY=\nA=hunter3\nPORT=80\n' }],
    ['an optional env_file', composeOf('env_file: [{path: a.env, required: false}]'), { 'a.env': 'A=hunter2\n' }],
    [
      'a file that overrides a tracked one',
      composeOf('env_file: [usual.env, own.env]'),
      { 'own.env': 'A=hunter2\n' },
      { 'usual.env': 'A=changeme\nB=other\n' },
    ],
    [
      'one name in the files of two services',
      composeOf('env_file: a.env', '  db: {image: ./v1.tar, env_file: b.env}'),
      { 'a.env': 'KEY=hunter2\n', 'b.env': 'KEY=hunter3\n' },
    ],
    [
      'a required variable, a URL, a bare name and an argument',
      composeOf('environment: ["URL=db://%{ADMIN:?}:%{MAIL}@db/%{DB:-app}", MAIL], command: "/server --key=%{ADMIN}"'),
      dotEnv,
    ],
    [
      'variables in keys that are not sealed',
      composeOf('mem_limit: "%{MEMORY:-64m}", environment: {A: "%{TAG}-%{A}"}').replace(
        './v1.tar',
        `"./\${TAG:-v1}.tar"`,
      ),
      { '.env': 'TAG=v2\nMEMORY=200m\nA=hunter2\n' },
    ],
    [
      'the key env-files',
      passwords,
      { 'live.env': dotEnv['.env'] },
      { 'stellwerk.yaml': 'name: shop\ncompose: {env-files: live.env}\n' },
    ],
    [
      'profiles',
      composeOf('init: true', '  db: {image: ./v1.tar, profiles: [data]}'),
      { '.env': 'COMPOSE_PROFILES=data\n' },
    ],
    [
      'the files of secrets',
      composeOf('secrets: [a, b]', 'secrets: {a: {file: a.txt}, b: {environment: MAIL}}'),
      { ...dotEnv, 'a.txt': 'hunter4' },
    ],
    ['a mounted env file', composeOf('volumes: ["./.env:/app/.env:ro"]'), dotEnv],
  ])('makes the same release with %s', async (_, compose, ignored, shared) => {
    const { exits, laptop, ci, serving } = await start(compose, ignored, shared);
    await exits(0, 'deploy', laptop);
    expect(JSON.stringify(await serving())).not.toContain('hunter');
    const output = await exits(0, 'deploy --strict', ci);
    expect(output).toContain('Nothing has changed');
    expect(output).toMatch(/note: .* of the serving release/);
    expect(output).not.toContain('warning');
    await exits(0, 'releases list', ci);
  });

  it('keeps the values through several changes, also for a new service', async () => {
    const { exits, laptop, ci, serving, commit } = await start(passwords, dotEnv);
    await exits(0, 'deploy', laptop);
    const { sealed } = (await serving()).processes.web!;
    commit(passwords.replace('v1', 'v2'));
    expect(await exits(0, 'deploy --strict', ci)).toContain('Without .env, these variables keep the values');
    commit(`${passwords}  worker: {image: ./v1.tar, environment: {KEY: "\${ADMIN}"}}\n`);
    await exits(0, 'deploy --strict', ci);
    const { web, worker } = (await serving()).processes;
    expect([web?.sealed, worker?.sealed]).toEqual([sealed, { KEY: sealed?.ADMIN }]);
    expect(await exits(0, 'deploy', laptop)).toContain('Nothing has changed');
  });

  it('keeps the values of --env-file and of the environment, and takes new ones from the environment', async () => {
    const { exits, laptop, ci, serving } = await start(passwords, { 'live.env': dotEnv['.env'] });
    await exits(0, 'deploy --env-file live.env', laptop);
    const before = (await serving()).processes.web?.sealed;
    expect(await exits(0, 'deploy --strict', ci)).toMatch(/Without live.env.*Nothing has changed/s);
    await exits(0, 'deploy --strict', { ...ci, env: { MAIL: 'new' } });
    const after = (await serving()).processes.web?.sealed;
    expect([after?.ADMIN === before?.ADMIN, after?.MAIL === before?.MAIL]).toEqual([true, false]);
    expect(await exits(0, 'deploy --strict', ci)).toContain('Nothing has changed');
  });

  it('refuses a value that the Compose file now makes in another way', async () => {
    const compose = composeOf('environment: {URL: "db://%{ADMIN}@db/one"}');
    const { exits, laptop, ci, commit, app } = await start(compose, dotEnv);
    await exits(0, 'deploy', laptop);
    commit(compose.replace('/one', '/two'));
    expect(await exits(1, 'deploy --yes', ci)).toMatch(/URL of web needs ADMIN.*\.env.*stellwerk secrets set shop URL/);
    expect((await app('shop')).release).toBe(1);
    await exits(0, 'secrets set shop URL', { input: 'db://x@db/two' });
    await exits(0, 'deploy --strict', ci);
  });

  it('refuses a sealed variable in a key that is not sealed', async () => {
    const { exits, laptop, ci, commit } = await start(passwords, dotEnv);
    await exits(0, 'deploy', laptop);
    commit(passwords.replace('ports:', `working_dir: "/\${ADMIN}", ports:`));
    expect(await exits(2, 'deploy', ci)).toMatch(/compose.yaml:2.*working_dir.*needs the value of ADMIN.*\.env/);
  });

  it.each<[string, string, string, Files?]>([
    ['a variable with a default', composeOf('environment: {KEY: "%{ADMIN:-changeme}"}'), 'ADMIN'],
    [
      'a file that may have overridden a tracked one',
      composeOf('env_file: [usual.env, {path: .env, required: false}]'),
      '.env',
      { 'usual.env': 'ADMIN=a\nMAIL=b\n' },
    ],
  ])('doubts %s until a release has recorded its values', async (_, compose, lacking, shared) => {
    const { exits, laptop, ci, serving, commit, forgetRecord } = await start(compose, dotEnv, shared);
    await exits(0, 'deploy', laptop);
    const { sealed } = (await serving()).processes.web!;
    await forgetRecord();
    expect(await exits(1, 'deploy --strict', ci)).toContain(`this machine lacks ${lacking}.`);
    commit(compose.replace('v1', 'v2'));
    await exits(0, 'deploy --strict', laptop);
    await exits(0, 'deploy --strict', ci);
    expect((await serving()).processes.web?.sealed).toEqual(sealed);
  });

  it('keeps the keys of a bound folder only if git ignores them and all are missing', async () => {
    const { exits, laptop, ci, serving } = await start(
      composeOf('volumes: ["./keys:/keys:ro"]'),
      { 'keys/a.key': 'a', 'keys/b.key': 'b', 'keys/leaked.key': 'c' },
      { 'keys/site.conf': 'x', '.gitignore': '?.key\n' },
    );
    for (const { cwd } of [laptop, ci]) execFileSync('git', ['init', '-q'], { cwd });
    const keysAfter = async (checkout: typeof ci): Promise<readonly string[]> => {
      await exits(0, 'deploy', checkout);
      return Object.keys((await serving()).processes.web?.secretFiles ?? {}).sort();
    };
    expect(await keysAfter(laptop)).toHaveLength(3);
    expect(await keysAfter(ci)).toEqual(['/keys/a.key', '/keys/b.key']);
    for (const name of ['b', 'leaked']) rmSync(join(laptop.cwd, `keys/${name}.key`));
    expect(await keysAfter(laptop)).toEqual(['/keys/a.key']);
  });
});

describe('a variable', () => {
  it('gives each of its words to another argument', async () => {
    const { exits, laptop, ci, serving } = await start(composeOf('command: "/server %{ARGS}"'), {
      '.env': 'ARGS=-a one -a two\n',
    });
    await exits(0, 'deploy', laptop);
    expect(new Set(Object.values((await serving()).processes.web?.sealedWords ?? {})).size).toBe(3);
    expect(await exits(1, 'deploy', ci)).toContain('command of web needs ARGS');
  });

  it.each(['--x=%{ARGS}', '%{ARGS}.txt'])('with two words in %s is not kept in part', async (words) => {
    const { exits, laptop, ci } = await start(composeOf(`command: "/server ${words}"`), { '.env': 'ARGS=one two\n' });
    await exits(0, 'deploy', laptop);
    expect(await exits(1, 'deploy', ci)).toContain('command of web needs ARGS');
  });

  it('with one word is kept both as an argument and within one', async () => {
    const { exits, laptop, ci } = await start(composeOf('command: "/server --x=%{A} %{A}"'), { '.env': 'A=one\n' });
    await exits(0, 'deploy', laptop);
    await exits(0, 'deploy', ci);
  });

  it('is removed by an env file that lacks it, after a question', async () => {
    const { exits, laptop, ci, serving, folder, app } = await start(passwords, dotEnv);
    await exits(0, 'deploy', laptop);
    folder('laptop', { '.env': 'MAIL=hunter3\n' });
    for (const line of ['deploy --strict', 'deploy --strict --plan'])
      expect(await exits(1, line, laptop)).toMatch(/web no longer gets ADMIN.*--strict stops/s);
    expect((await app('shop')).releases).toHaveLength(1);
    await exits(0, 'deploy --strict --yes', laptop);
    expect(Object.keys((await serving()).processes.web?.sealed ?? {})).toEqual(['MAIL']);
    expect(await exits(0, 'deploy --strict', ci)).toContain('Nothing has changed');
  });

  it.each(['command: [/server, "%{KEY:-changeme}"]', 'environment: {URL: "db://%{TAG}:%{KEY:-changeme}@db"}'])(
    'does not silently fall back to its default in %s',
    async (web) => {
      const { exits, laptop, ci, folder } = await start(composeOf(web), { '.env': 'KEY=hunter2\nTAG=1\n' });
      await exits(0, 'deploy', laptop);
      folder('ci', { '.env': 'TAG=1\n' });
      expect(await exits(1, 'deploy --strict', ci)).toMatch(/serving release got KEY from.*--strict stops/s);
    },
  );

  it('from the environment is not silently replaced by a tracked .env', async () => {
    const { exits, laptop, ci } = await start(passwords, {}, { '.env': 'ADMIN=changeme\nMAIL=a\n' });

    await exits(0, 'deploy', { ...laptop, env: { ADMIN: 'hunter2' } });
    expect(await exits(1, 'deploy --strict', ci)).toMatch(/serving release got ADMIN from.*--strict stops/s);
  });

  it('comes from an imported secret without a warning', async () => {
    const compose = composeOf(
      'env_file: .env, environment: {MAIL: "%{MAIL}", URL: "db://%{ADMIN:-changeme}@db"}',
      '  db: {image: ./v1.tar, environment: {PASSWORD: "%{ADMIN:?}"}}',
    );
    const { exits, laptop, ci, serving } = await start(compose, dotEnv);
    expect(await exits(2, 'deploy', ci)).toContain('stellwerk secrets import shop --from .env');
    await exits(0, 'secrets import --from .env', laptop);
    expect(await exits(0, 'deploy --strict', ci)).not.toContain('warning');
    const { web, db } = (await serving()).processes;
    expect(web).toMatchObject({ secrets: expect.arrayContaining(['ADMIN', 'MAIL']), references: { URL: ['ADMIN'] } });
    expect(db).toMatchObject({ secrets: ['PASSWORD'], references: { PASSWORD: ['ADMIN'] } });
    expect(await exits(0, 'deploy --strict', ci)).toContain('Nothing has changed');
  });

  it('stays after an import into a running app', async () => {
    const compose = composeOf('env_file: .env, environment: {URL: "db://%{ADMIN}@db"}');
    const { exits, laptop, ci } = await start(compose, dotEnv);
    await exits(0, 'deploy', laptop);
    await exits(0, 'secrets import --from .env', laptop);
    expect(await exits(0, 'deploy --strict', ci)).not.toContain('warning');
  });
});

describe('a stage without env files', () => {
  it('keeps its own values, and never gets those of production', async () => {
    const { exits, laptop, ci, serving } = await start(passwords, { ...dotEnv, 'qa.env': 'ADMIN=a\nMAIL=b\n' });
    await exits(0, 'deploy', laptop);
    await exits(0, 'deploy --stage qa --env-file qa.env', laptop);
    expect(await exits(0, 'deploy --stage qa --strict', ci)).toContain('Nothing has changed');

    const refusal = await exits(1, 'deploy --stage pr-1 --strict', ci);
    expect(refusal).toMatch(/shop_pr-1 has no values for ADMIN, MAIL.*secrets import shop_pr-1/);
    await exits(0, 'secrets import shop_pr-1', { input: 'ADMIN=c\nMAIL=d\n' });
    expect(await exits(0, 'deploy --stage pr-1 --strict', ci)).not.toContain('warning');
    expect((await serving('shop_pr-1')).processes.web?.sealed).toBeUndefined();
    expect(await exits(1, 'releases promote pr-1 --strict', ci)).toContain('web no longer gets ADMIN, MAIL');

    await exits(0, 'releases promote qa --strict', ci);
    expect(await exits(0, 'deploy --strict', ci)).not.toContain('warning');
  });
});

describe('a promotion', () => {
  it.each([
    ['v1', 'TAG=v1\n', 'TAG=v2\n'],
    ['v1', '', 'TAG=v2\n'],
    ['v2', 'TAG=v1\n', ''],
  ])('records the tag of the stage: default %s, production %j, stage %j', async (usual, own, staged) => {
    const compose = passwords.replace('./v1.tar', `"./\${TAG:-${usual}}.tar"`);
    const files = { '.env': dotEnv['.env'] + own, 'qa.env': `ADMIN=a\nMAIL=b\n${staged}` };
    const { exits, laptop, ci, serving } = await start(compose, files);
    await exits(0, 'deploy', laptop);
    const before = (await serving()).processes.web!;
    await exits(0, 'deploy --stage qa --env-file qa.env', laptop);
    await exits(0, 'releases promote qa', ci);
    const { image } = (await serving()).processes.web!;
    expect(image).not.toBe(before.image);
    await exits(0, 'deploy --strict', ci);
    expect((await serving()).processes.web).toMatchObject({ image, sealed: before.sealed });
  });
});

describe('deploy --strict', () => {
  it('creates no app whose name is doubtful', async () => {
    const { exits, laptop } = await start(passwords, dotEnv);
    expect(await exits(1, 'deploy status --strict', laptop)).toContain('Create the app status?');
    expect(await exits(0, 'apps list')).not.toContain('status ');
    await exits(1, 'deploy status', laptop);
    await exits(0, 'deploy status --yes', laptop);
  });
});
