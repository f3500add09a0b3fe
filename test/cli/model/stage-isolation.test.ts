// What a stage must not get of production: the values of its files, and the addresses of its outside servers.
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

/** Deploys production. */
async function start(files: Files, line = 'deploy') {
  const commands = await modelCommands(new ModelCluster(1));
  const cwd = commands.folder('shop', files);
  const Env = ['TOOL_URL=https://downloads.example.org/tool.tgz'];
  await writeArchive(join(cwd, 'v1.tar'), { Cmd: ['/server'], Env }, [{ name: 'server', mode: 0o755, content: 'v1' }]);
  const exits = (code: number, words: string, more: object = {}) => commands.exits(code, words, { cwd, ...more });
  const serving = async (app: string): Promise<Release> => {
    const { release, releases } = await commands.app(app);
    return commands.model.releases[app]![releases.find(({ number }) => number === release)!.id]!.release;
  };
  const sealed = async (app: string) => Object.keys((await serving(app)).processes.web?.sealed ?? {}).sort();
  await exits(0, line);
  return { exits, serving, sealed, model: commands.model, write: (more: Files) => commands.folder('shop', more) };
}

describe('the env files of production', () => {
  const dotEnv = { '.env': 'PAYMENT_KEY=sk_live_quince\nGREETING=hello\n' };
  const refusal = 'A stage gets no values from the env files of production';

  it.each([
    ['env_file', 'env_file: .env'],
    ['a reference', 'environment: {PAYMENT_KEY: "%{PAYMENT_KEY}"}'],
    ['a reference with a default', 'environment: {A: "key %{PAYMENT_KEY:-none}"}'],
    ['an argument', 'command: "/server --key=%{PAYMENT_KEY}"'],
  ])('give a stage no credential through %s', async (_, web) => {
    const { exits, write } = await start({ 'compose.yaml': composeOf(web), ...dotEnv });
    for (const option of ['', '--env-file .env', '--yes'])
      expect(await exits(1, `deploy --stage try ${option}`.trim())).toContain(refusal);
    expect(await exits(1, 'deploy --stage try', { env: { PAYMENT_KEY: 'sk_live_quince' } })).toContain(refusal);
    write({ 'try.env': 'PAYMENT_KEY=sk_test\n' });
    await exits(0, 'deploy --stage try --env-file try.env');
  });

  it('include the one that production was deployed with', async () => {
    const files = { 'compose.yaml': composeOf('environment: [PAYMENT_KEY]'), 'live.env': dotEnv['.env'] };
    const { exits } = await start(files, 'deploy --env-file live.env');
    expect(await exits(1, 'deploy --stage try --env-file live.env')).toContain(refusal);
  });

  it('can be replaced by a secret or a variable of the stage, and production keeps all at a promotion', async () => {
    const { exits, write, sealed, serving } = await start({ 'compose.yaml': composeOf('env_file: .env'), ...dotEnv });
    const before = (await serving('shop')).processes.web?.sealed;
    await exits(0, 'secrets set --stage a PAYMENT_KEY', { input: 'sk_test' });
    write({ 'stellwerk.yaml': 'stages: {b: {environ: {PAYMENT_KEY: ""}}}' });
    for (const stage of ['a', 'b']) {
      expect(await exits(0, `deploy --stage ${stage} --strict`)).toContain('does not get GREETING');
      expect(await sealed(`shop_${stage}`)).toEqual([]);
      await exits(0, `releases promote ${stage}`);
      expect((await serving('shop')).processes.web?.sealed).toEqual(before);
    }
  });

  it('need no setting if they are harmless', async () => {
    const web = 'mem_limit: "%{MEMORY}", environment: {LEVEL: "%{LEVEL:-info}", TZ: "%{TZ}"}';
    const { exits, serving, sealed } = await start({
      'compose.yaml': composeOf(web),
      '.env': 'MEMORY=200m\nLEVEL=debug\nTZ=UTC\n',
    });
    await exits(0, 'deploy --stage try --strict');
    expect(await sealed('shop_try')).toEqual([]);
    expect((await serving('shop_try')).processes.web?.memory).toBe((await serving('shop')).processes.web?.memory);
    await exits(0, 'releases promote try');
    expect(await sealed('shop')).toEqual(['LEVEL', 'TZ']);
  });

  it('do not live on in a stage that version 0.5.0 has deployed', async () => {
    const files = { 'compose.yaml': composeOf('env_file: .env'), ...dotEnv, 'try.env': 'PAYMENT_KEY=sk_test\n' };
    const { exits, serving, model } = await start(files);
    for (const stage of ['try', 'other']) await exits(0, `deploy --stage ${stage} --env-file try.env`);
    await exits(0, 'deploy --stage try --plan');
    for (const { sourceEnv } of [await serving('shop_try'), model.state!.apps.shop_try!.specs.r1!])
      Reflect.deleteProperty(sourceEnv!, 'isOwn');
    expect(await exits(1, 'deploy --stage try')).toContain(refusal);
    expect(await exits(1, 'releases promote other try')).toContain('shop_try has no value for PAYMENT_KEY');
  });
});

it.each([
  ['DB_PASSWORD', composeOf('secrets: [db_password]', 'secrets: {db_password: {file: ./tls.key}}')],
  ['TLS_KEY', composeOf('volumes: ["./tls.key:/etc/tls.key:ro"]')],
])('a stage needs the secret %s in place of a private file', async (name, compose) => {
  const { exits, serving } = await start({ 'compose.yaml': compose, 'tls.key': 'of production' });
  const filesOf = async (app: string) => Object.values((await serving(app)).processes.web?.secretFiles ?? {});
  const before = await filesOf('shop');
  expect(await exits(1, 'deploy --stage try')).toContain(`stellwerk secrets set shop_try ${name}`);
  await exits(0, `secrets set shop_try ${name}`, { input: 'own' });
  await exits(0, 'deploy --stage try');
  expect((await filesOf('shop_try')).map(({ secret, sealed }) => [secret, sealed])).toEqual([[name, undefined]]);
  await exits(0, 'releases promote try');
  expect(await filesOf('shop')).toEqual(before);
});

describe('an outside server of production', () => {
  const manifest = (rest: string): Files => ({ 'stellwerk.yaml': `image: ./v1.tar\nport: 80\n${rest}` });
  const url = '{DATABASE_URL: "postgres://app:pw@db.example.com/app"}';

  it.each([`environ: ${url}`, `processes: {mailer: {run: /server, port: none, environ: ${url}}}`])(
    'refuses a stage with %s until its entry overrides or confirms it',
    async (keys) => {
      const { exits, write } = await start(manifest(keys));
      const text = await exits(1, 'deploy --stage try --yes');
      expect(text).toMatch(/DATABASE_URL \(stellwerk.yaml:3\) names the server db.example.com/);
      expect(text).not.toContain('app:pw');
      write(
        manifest(
          `${keys}\nstages: {a: {environ: {DATABASE_URL: "postgres://test.example.com"}}, b: {shares: DATABASE_URL}}`,
        ),
      );
      for (const stage of ['a', 'b']) await exits(0, `deploy --stage ${stage}`);
      expect(await exits(1, 'releases promote a try')).toContain('shop_try would act on production');
      await exits(0, 'releases promote a b');
      await exits(0, 'releases promote a');
    },
  );

  it('counts in the text around a variable of Compose', async () => {
    const compose = composeOf('environment: {URL: "postgres://app:%{PW}@db.example.com/app"}');
    const { exits } = await start({ 'compose.yaml': compose, '.env': 'PW=live\n', 'try.env': 'PW=other\n' });
    expect(await exits(1, 'deploy --stage try --env-file try.env')).toContain('names the server db.example.com');
  });

  it('does not count in an image of others, or in a job that the stage does not run', async () => {
    const job = `jobs: {mail: {run: /server, at: "@daily", environ: ${url}}}`;
    const { exits } = await start(manifest(`environ: {CACHE: "redis://cache:6379", ADMIN: anna@example.com}\n${job}`));
    await exits(0, 'deploy --stage try --strict');
  });
});

it('a stage is refused if its image has an env file with credentials', async () => {
  const manifest = 'image: ./v1.tar\nport: 80\nfiles: [.env]\n';
  const { exits, write } = await start({ 'stellwerk.yaml': manifest, '.env': 'STRIPE_KEY=sk_live\n' });
  expect(await exits(1, 'deploy --stage try')).toContain('would give the stage .env, which has STRIPE_KEY');
  write({ '.env': 'TZ=UTC\n' });
  await exits(0, 'deploy --stage try');
});
