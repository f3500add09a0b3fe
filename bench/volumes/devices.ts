// PostgreSQL on btrfs and on ext4, each on a device of the same kind, and in a pool file.
//
// The devices are loop devices with direct I/O on files whose blocks are all written. A guest with virtual disks would
// need KVM: emulation multiplies the processor time of btrfs, but not the time of the disk.
import { chmodSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createSubvolume } from '../../src/apps/storage/pool/btrfs.ts';
import { createPool } from '../../src/apps/storage/pool/create-pool.ts';
import { allowDiscards, unmountPool } from '../../src/apps/storage/pool/pool.ts';
import { run } from '../../src/apps/storage/pool/programs.ts';
import { postgresProgram } from '../../test/soak/apps/volumes/databases.ts';
import { type BenchRow, benchRow, median } from '../row.ts';
import { rateIn } from './postgres.ts';

const mebibytes = 2_048;
const rounds = 5;

type Undo = (() => unknown)[];

async function addDevice(file: string, undo: Undo): Promise<string> {
  await run('dd', 'if=/dev/zero', `of=${file}`, 'bs=1M', `count=${mebibytes}`, 'oflag=direct', 'conv=fsync');
  const device = (await run('losetup', '--find', '--show', '--direct-io=on', file)).trim();
  undo.push(() => run('losetup', '--detach', device));
  // A discard would turn written blocks of the file into holes.
  allowDiscards(device, false);
  undo.push(() => allowDiscards(device, true));
  return device;
}

async function addPool(root: string, wish: Parameters<typeof createPool>[1], undo: Undo): Promise<void> {
  await createPool(root, wish, () => {});
  undo.push(() => unmountPool(root));
  await createSubvolume(join(root, 'data'));
}

/** Each mounts its file system on a folder. */
const places = {
  folder: async () => {},
  async 'ext4 on a device'(root: string, undo: Undo) {
    const device = await addDevice(`${root}.img`, undo);
    await run('mkfs.ext4', '-q', '-E', 'nodiscard,assume_storage_prezeroed=1', device);
    await run('mount', '-o', 'noatime', device, root);
    undo.push(() => run('umount', root));
  },
  'btrfs on a device': async (root: string, undo: Undo) =>
    addPool(root, { device: await addDevice(`${root}.img`, undo) }, undo),
  'pool file': (root: string, undo: Undo) => addPool(root, { bytes: mebibytes * 2 ** 20 }, undo),
} as const;

type Place = keyof typeof places;

function asPostgres(program: string, ...words: readonly string[]): Promise<string> {
  const user = ['--reuid=postgres', '--regid=postgres', '--clear-groups'];
  return run('setpriv', ...user, 'env', '--chdir=/', postgresProgram(program), ...words);
}

/** Returns the folder of its data, which also has its socket. */
async function startServer(root: string, undo: Undo): Promise<string> {
  const data = join(root, 'data');
  chmodSync(root, 0o755);
  await run('install', '-d', '-m', '700', '-o', 'postgres', data);
  await asPostgres('initdb', '--no-sync', '--auth=trust', data);
  await asPostgres('pg_ctl', 'start', '-D', data, '-l', join(data, 'log'), '-o', `-c listen_addresses= -k ${data}`);
  undo.push(() => asPostgres('pg_ctl', 'stop', '-D', data, '-m', 'immediate'));
  await asPostgres('pgbench', '-h', data, '-i', '-q', '-s', '4');
  return data;
}

async function measureRates(dir: string, seconds: number, undo: Undo): Promise<(place: Place) => number> {
  const servers: { readonly place: string; readonly data: string; readonly rates: number[] }[] = [];
  for (const [place, mount] of Object.entries(places)) {
    const root = join(dir, `${servers.length}`);
    mkdirSync(root);
    await mount(root, undo);
    servers.push({ place, data: await startServer(root, undo), rates: [] });
  }
  for (let round = 0; round < rounds; round++) {
    for (const { data, rates } of servers) {
      // All share one disk, so no server may pay for the writes of the one before it.
      for (const each of servers.toReversed()) await run('sync', '-f', each.data);
      rates.push(rateIn(await asPostgres('pgbench', '-h', data, '-n', '-c', '4', '-T', `${seconds}`)));
    }
  }
  for (const { place, rates } of servers)
    process.stderr.write(`volumes: ${place}: ${rates.map(Math.round).join(' ')}\n`);
  return (place) => median(servers.find((each) => each.place === place)?.rates ?? []);
}

export async function deviceRates(seconds: number): Promise<readonly BenchRow[]> {
  const dir = mkdtempSync(join(tmpdir(), 'devices-'));
  chmodSync(dir, 0o755);
  const undo: Undo = [() => rmSync(dir, { recursive: true })];
  try {
    const rateOf = await measureRates(dir, seconds, undo);
    const row = (place: Place, peer: Place): BenchRow =>
      benchRow({
        ...{ bench: 'volumes', figure: `peak write rate, ${place}`, unit: 'transactions/s' },
        ...{ value: rateOf(place), peer, peerValue: rateOf(peer) },
      });
    return [
      row('btrfs on a device', 'ext4 on a device'),
      row('ext4 on a device', 'folder'),
      row('pool file', 'folder'),
    ];
  } finally {
    for (const step of undo.reverse()) await step();
  }
}
