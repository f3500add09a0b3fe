import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { storageOf } from '../../../src/apps/model/state.ts';
import { writeArchive } from '../../apps/project/oci-archive.ts';
import { ModelCluster } from '../../support/model-cluster.ts';
import { modelCommands } from '../../support/model-commands.ts';

const manifest = `image: ./app.tar
port: 8000
tls: off
instances: 1
update: {watch: 1s}
databases: {db: {image: ./db.tar, engine: "postgres:17", update: {ready-within: 10s}}}
`;

async function shop() {
  const commands = await modelCommands(new ModelCluster(1));
  const cwd = commands.folder('shop', { 'stellwerk.yaml': manifest });
  const exits = (code: number, line: string) => commands.exits(code, line, { cwd });
  const writeImage = (file: string, content: string) =>
    writeArchive(
      join(cwd, file),
      { Cmd: ['server'] },
      ['sh', 'server', 'postgres', 'mariadbd'].map((name) => ({ name: `bin/${name}`, mode: 0o755, content })),
    );
  const deploy = async (code: string, database: string, exit = 0) => {
    await writeImage('app.tar', code);
    await writeImage('db.tar', database);
    return exits(exit, 'deploy');
  };
  const numbers = async () => (await commands.app('shop')).releases.map(({ number }) => number);
  return { ...commands, exits, deploy, numbers };
}

describe('a kept release with another image of its database', () => {
  it('changes nothing if it depends on a stolen key', async () => {
    const { exits, deploy, numbers, clock } = await shop();
    await deploy('v1', 'first');
    expect(await deploy('v2', 'second')).toContain('r2 changes only db');
    await clock.press({ role: 'shop', action: 'distrust', releases: [1] });
    expect(await exits(1, 'deploy --release r1')).toContain('r1 of shop depends on a key that was stolen');
    expect(await numbers()).toEqual([3, 2, 1]);
  });

  it('is deployed although the release of the database takes its place in the list', async () => {
    const { exits, deploy, numbers, app } = await shop();
    await deploy('v1', 'first');
    for (const code of ['v2', 'v3', 'v4']) await deploy(code, 'second');
    const oldest = (await app('shop')).releases.at(-1);
    expect(await numbers()).toEqual([5, 4, 3, 2, 1]);
    expect(await exits(0, 'deploy --release r1')).toContain('shop r7 ');
    expect((await app('shop')).releases[0]).toMatchObject({ number: 7, id: oldest?.id, state: 'serving' });
  });
});

describe('a database without the mark of its log', () => {
  /** A plain folder gets no mark, and a later deployment adds none. */
  async function unmarked() {
    const commands = await shop();
    const { deploy, folder, model } = commands;
    const stages = 'stages: {"*": {environ: {MODE: test}}}\n';
    folder('shop', { 'stellwerk.yaml': `${manifest}storage: {db: {snapshots: false}}` });
    await deploy('v1', 'first');
    expect(await commands.exits(1, 'db convert --yes')).toContain('"snapshots: false"');
    folder('shop', { 'stellwerk.yaml': manifest + stages });
    await deploy('v1', 'first');
    const isMarked = () => storageOf(model.state.apps.shop!, 'db-17')?.log === true;
    // The model has no keeper, so the command ends after the deployment.
    const convert = async () => expect(await commands.exits(4, 'db convert --yes')).toContain('has not found its log');
    return { ...commands, isMarked, convert };
  }

  it('gets it only from db convert, after which the project is unchanged', async () => {
    const { exits, numbers, isMarked, convert, app } = await unmarked();
    expect(await exits(0, 'db list')).toContain('stellwerk db convert shop/db');
    expect(await exits(1, 'db restore --at 1s')).toMatch(/db convert shop\/db\n.*volumes restore shop\/db-17/);
    const containers = async () =>
      (await app('shop')).processes.flatMap((it) => it.instances.map((each) => each.container));
    const before = await containers();
    for (const _ of ['conversion', 'repetition']) await convert();
    expect([isMarked(), await numbers(), await containers()]).toEqual([true, [3, 2, 1], before]);
    expect(await exits(0, 'releases diff shop r2 r3')).toMatch(/convert\s+log of db-17: not kept → kept\s+secrets/);
    expect(await exits(0, 'deploy')).toContain('Nothing has changed since shop r3');
    await exits(0, 'deploy --plan');
    expect(await exits(0, 'db list')).not.toContain('db convert --yes');
  });

  it('keeps it in the promotion of an earlier stage', async () => {
    const { exits, isMarked, convert } = await unmarked();
    await exits(0, 'deploy --stage staging');
    await convert();
    await exits(0, 'releases promote staging');
    expect(isMarked()).toBe(true);
  });
});

it('says that the hosts keep no log of another engine', async () => {
  const { deploy, folder, exits } = await shop();
  folder('shop', { 'stellwerk.yaml': manifest.replace('postgres:17', 'mariadb:11.4') });
  await deploy('v1', 'first');
  expect(await exits(1, 'db restore --at 1s')).toMatch(/only for PostgreSQL 13 and later\.\n.*volumes restore/);
  expect(await exits(1, 'db convert --yes')).toContain('only for PostgreSQL 13 and later');
});

it.each([
  ['MARIADB_DATABASE: shop', 'MARIADB_DATABASE'],
  ['MARIADB_PASSWORD: x', 'MARIADB_PASSWORD'],
  ['MARIADB_USER: anna, MYSQL_USER: app', 'MARIADB_USER'],
  ['MARIADB_DATABASE: shop, MYSQL_DATABASE: shop', undefined],
  ['MARIADB_USER: anna, MARIADB_DATABASE: shop', undefined],
])('warns if with {%s} the URL of MariaDB has another login than the server', async (environ, variable) => {
  const { deploy, folder } = await shop();
  folder('shop', { 'stellwerk.yaml': manifest.replace('"postgres:17"', `"mariadb:11.4", environ: {${environ}}`) });
  expect(/The URL of db ignores (\w+)/.exec(await deploy('v1', 'first'))?.[1]).toBe(variable);
});

it('refuses another name for the database that a failed first deployment has created', async () => {
  const { deploy, exits, folder, model } = await shop();
  for (const host of model.hosts.values()) host.isStuck = true;
  await deploy('v1', 'first', 1);
  for (const host of model.hosts.values()) host.isStuck = false;
  folder('shop', { 'stellwerk.yaml': manifest.replace('engine:', 'environ: {POSTGRES_USER: anna}, engine:') });
  expect(await exits(1, 'deploy')).toMatch(
    /belongs to {POSTGRES_USER: postgres}.*\n.*--allow-version-change.*volumes remove shop\/db-17/,
  );
  folder('shop', { 'stellwerk.yaml': manifest });
  await exits(0, 'deploy');
});
