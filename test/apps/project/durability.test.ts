import { join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { projectAt } from '../../../src/apps/project/locate.ts';
import { stagedProject } from '../../../src/apps/project/stages/manifest.ts';
import { convert } from './compose/converted.ts';
import { writeArchive } from './oci-archive.ts';
import { build, folder, useProjectFolder, write } from './project-folder.ts';

useProjectFolder();

const data = '/var/lib/postgresql/data';

function writeImage(name: string, version: string, volume = data, PGDATA = volume) {
  const files = ['sh', 'entrypoint.sh'].map((each) => ({ name: `bin/${each}`, mode: 0o755, content: 'x' }));
  const config = { Entrypoint: ['entrypoint.sh'], Cmd: ['postgres'], Volumes: { [volume]: {} } };
  const Env = ['PATH=/bin', `PG_MAJOR=${version}`, `PGDATA=${PGDATA}`];
  return writeArchive(join(folder, name), { ...config, Env, ExposedPorts: { '5432/tcp': {} } }, files);
}

beforeEach(() => writeImage('postgres.tar', '17'));

const [byDefault, off] = [{ log: true }, { log: true, durability: 'off' }];

describe('the storage of an entry of databases', () => {
  async function storageOf(keys: string, more = '', stage?: string) {
    const engine = keys.includes('engine:') ? '' : 'engine: "postgres:17", ';
    const image = keys.includes('image:') ? '' : 'image: ./postgres.tar, ';
    const manifest = `processes: {}\ndatabases: {db: {${image}${engine}${keys}}}\n${more}`;
    write({ 'stellwerk.yaml': manifest });
    const project = stage === undefined ? projectAt(folder) : stagedProject(projectAt(folder), stage);
    return Object.values((await build(manifest, [], { project })).content.storage ?? {})[0];
  }

  it.each([
    ['', '', byDefault],
    ['', 'failover: auto', byDefault],
    ['', 'failover: manual', { log: true, manualFailover: true }],
    ['environ: {POSTGRES_DB: postgres}, args: [-c, synchronous_commit=on, --fsync=true]', '', byDefault],
    ['durability: off', 'failover: manual', off],
    ['durability: off', 'failover: auto', { ...off, failover: 'auto' }],
    ['args: [-F]', 'failover: auto', { ...off, failover: 'auto' }],
    ['durability: synchronous', 'failover: auto', { log: true, durability: 'synchronous' }],
    ['durability: strict', '', { log: true, durability: 'strict', copies: 2 }],
    ['durability: strict', 'copies: 1, failover: manual', { log: true, durability: 'strict', manualFailover: true }],
  ])('with {%s} and {%s} is %j', async (keys, storage, expected) =>
    expect(await storageOf(keys, `storage: {db: {${storage}}}`)).toEqual(expected),
  );

  it('has a durability in a stage only if the stage asks for it', async () => {
    const more = `storage: {db: {failover: auto}}\nstages: {"*": {}, near: {databases: {db: {durability: synchronous}}}}`;
    expect(await storageOf('durability: strict', more, 'trial')).toEqual({ log: true, failover: 'auto' });
    expect(await storageOf('durability: strict', more, 'near')).toEqual({ log: true, durability: 'synchronous' });
  });

  it.each([
    ['engine: "mysql:8.4"', '', 'only PostgreSQL has this key', undefined],
    ['image: ./old.tar, engine: "postgres:12"', '', 'needs PostgreSQL 13 or later', undefined],
    [`volumes: {${data}: a, /more: b}`, '', 'exactly one volume', undefined],
    ['memory: 1Gi', 'storage: {db: {snapshots: false}}', 'remove "snapshots: false"', { plain: true }],
    ['memory: 1Gi', 'storage: {db: {copies: 0}}', 'remove "copies: 0"', { ...off, copies: 0 }],
    ['args: [-c, synchronous_commit=off]', '', 'the option synchronous_commit', off],
    ['args: [--synchronous-standby-names=a]', '', 'the option synchronous_standby_names', off],
    ['args: [-cfsync=off]', '', 'the option fsync', off],
    ['args: [--wal_level=minimal]', '', 'the option wal_level', off],
    ['args: [--max_wal_senders=0]', '', 'the option max_wal_senders', off],
  ])('with %s %s has no default, and refuses the key', async (keys, more, text, expected) => {
    await writeImage('old.tar', '12');
    expect(await storageOf(keys, more)).toEqual(expected);
    await expect(storageOf(`${keys}, durability: strict`, more)).rejects.toThrow(
      new RegExp(`databases.db.durability.*${text}`),
    );
  });
});

it('a process that is defined by hand gets its log through the key durability', async () => {
  const storageWith = async (key: string) =>
    (await build(`processes: {db: {image: ./postgres.tar, volumes: {${data}: data}${key}}}`)).content.storage;
  expect(await storageWith('')).toBeUndefined();
  expect(await storageWith(', durability: off')).toEqual({ data: off });
});

describe('PostgreSQL in a Compose project', () => {
  async function release(keys: string, more = '', volumes: readonly string[] = []) {
    const usual = `${keys.includes('image:') ? '' : 'image: ./postgres.tar, '}${keys.includes('volumes:') ? '' : `volumes: ["data:${data}"], `}`;
    const text = `services:\n  db: {${usual}${keys}}\n${more}\nvolumes: {data: {}, other: {}}\nnetworks: {back: {}}`;
    const { project, notes } = await convert(text, {}, { volumes });
    const { storage, processes } = (await build('', [], { project })).content;
    return { storage: storage?.data, process: processes.db, notes };
  }

  beforeEach(() =>
    write({
      '.env': 'SYNC=off\nDB_PORT=6543\n',
      'tuned.conf': '# fsync = off\nshared_buffers = 1GB\nport = 5440 # moved\n',
      'lax.conf': "synchronous_commit = 'off'\n",
    }),
  );
  const withFile = (name: string) =>
    `command: postgres -c config_file=/etc/pg.conf, volumes: ["data:${data}", "./${name}:/etc/pg.conf:ro"]`;

  it.each([
    ['environment: {POSTGRES_HOST_AUTH_METHOD: trust}, networks: [back]', byDefault],
    [`environment: {PGDATA: ${data}/pgdata, POSTGRES_DB: postgres}`, byDefault],
    [`environment: {PGDATA: ${data}/pgdata}, volumes: ["data:${data}/pgdata"]`, byDefault],
    ['environment: {PGDATA: /data/postgres}, volumes: ["data:/data/postgres"]', byDefault],
    ['volumes: ["data:/var/lib/postgresql"]', byDefault],
    ['image: ./postgres.18.tar, volumes: ["data:/var/lib/postgresql"]', byDefault],
    ['command: -c wal_level=logical -c max_connections=200', byDefault],
    ['x-stellwerk: {durability: off}', off],
    ['x-stellwerk: {durability: synchronous}', { log: true, durability: 'synchronous' }],
    ['command: postgres -c fsync=off -c synchronous_commit=OFF', off],
    [`command: [postgres, -c, "synchronous_commit=\${SYNC}"]`, off],
    [withFile('lax.conf'), off],
    ['x-stellwerk: {port: none}', off],
    [`volumes: ["data:${data}", "other:/backups"]`, undefined],
    ['environment: {PGDATA: /elsewhere}', undefined],
    ['environment: {POSTGRES_INITDB_WALDIR: /wal}', undefined],
    [`command: [sh, -c, "pg_basebackup -h main -p 5439 -R; exec postgres"]`, undefined],
  ])('with {%s} has the storage %j', async (keys, expected) => {
    await writeImage('postgres.18.tar', '18', '/var/lib/postgresql', '/var/lib/postgresql/18/docker');
    expect((await release(keys)).storage).toEqual(expected);
  });

  it.each([
    ['command: postgres -p 5433', 5433],
    ['command: -p5433', 5433],
    ['command: postgres -c port=5434', 5434],
    [`environment: {PGPORT: "\${DB_PORT}"}`, 6543],
    [withFile('tuned.conf'), 5440],
    [`command: [sh, -c, "mkdir -p 1 && exec entrypoint.sh postgres -c ssl=off"]`, 'find'],
  ])('with {%s} has the port %s', async (keys, port) =>
    expect(await release(keys)).toMatchObject({ storage: byDefault, process: { port } }),
  );

  it('has no default while another service has its volume together with a second one', async () => {
    const backup = '  backup: {image: ./postgres.tar, command: sleep 9, volumes: ["data:/from:ro", "other:/to"]}';
    expect((await release('init: true', backup)).storage).toEqual(off);
  });

  it('keeps an existing volume of the image, and says how to get the log', async () => {
    const keys = 'environment: {PGDATA: /data}, volumes: ["data:/data"]';
    const existing = ['data', 'db-var-lib-postgresql-data'];
    expect(await release(keys, '', existing)).toMatchObject({
      process: { volumes: existing },
      notes: expect.stringContaining('image-volumes: false'),
    });
    expect((await release(`${keys}, x-stellwerk: {image-volumes: false}`, '', existing)).storage).toEqual(byDefault);
  });
});
