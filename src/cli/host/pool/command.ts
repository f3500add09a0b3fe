import { Command, InvalidArgumentError } from 'commander';
import { withNotes } from '../../../base/command-notes.ts';
import { attempt } from '../../../client/exits.ts';
import { parseInteger } from '../../../config/number-text.ts';
import type { ConvertOptions } from './convert.ts';
import type { PoolOptions } from './run.ts';

function growthOf(text: string): number {
  const mebibytes = Math.ceil(Number(parseInteger(text) ?? 0) / 2 ** 20);
  if (mebibytes < 1) throw new InvalidArgumentError('Expected a size, such as 4Gi.');
  return mebibytes * 2 ** 20;
}

export function poolCommand(): Command {
  const command = new Command('stellwerk pool').description(
    'Manage the btrfs file system that gives the volumes of this host snapshots',
  );
  const add = (name: string, description: string): Command =>
    command
      .command(name)
      .description(description)
      .option('-C, --lithos-master <file>', 'master config of lithos (default: as the agent)');
  const run = () => import('./run.ts');
  add('convert', 'create the pool and move the volumes into it; stops all containers of this host meanwhile')
    .option('--device <device>', 'format this empty device, instead of creating a pool file')
    .option(
      '--plain <volume>',
      "keep APP/VOLUME on the host's own file system, or move it there; may be repeated",
      (name: string, before: readonly string[]) => [...before, name],
      [],
    )
    .option(
      '--pooled <volume>',
      'move this plain volume into the pool; may be repeated',
      (name: string, before: readonly string[]) => [...before, name],
      [],
    )
    .option('-y, --yes', 'do not ask', false)
    .action((options: ConvertOptions) =>
      attempt('pool convert', async () => (await import('./convert.ts')).convert(options)),
    );
  add('grow', 'enlarge the pool file, even if the disk is nearly full; or use all of an enlarged device')
    .option('--by <size>', 'how much a pool file grows, such as 4Gi (default: 512Mi)', growthOf, 512 * 2 ** 20)
    .action((options: PoolOptions & { readonly by: number }) =>
      attempt('pool grow', async () => (await run()).grow(options)),
    );
  add('scrub', 'read the whole pool and name the damaged files; the keeper does this once a week').action(
    (options: PoolOptions) => attempt('pool scrub', async () => (await import('./scrub.ts')).scrub(options)),
  );
  add('salvage', 'make a new snapshot of the readable files of a damaged one')
    .argument('<volume>', 'APP/VOLUME')
    .argument('<snapshot>', 'the id of a snapshot on this host')
    .action((volume: string, snapshot: string, options: PoolOptions) =>
      attempt('pool salvage', async () => (await import('./scrub.ts')).salvage(volume, snapshot, options)),
    );
  add(
    'return-logs',
    'move the logs of PostgreSQL into the pool, for at least an hour; restarts these databases',
  ).action((options: PoolOptions) =>
    attempt('pool return-logs', async () => (await import('./return-logs.ts')).returnLogs(options)),
  );
  add('mount', 'mount the pool; stellwerk-pool.service does this at boot').action((options: PoolOptions) =>
    attempt('pool mount', async () => (await run()).mount(options)),
  );
  add('unmount', 'unmount the pool').action((options: PoolOptions) =>
    attempt('pool unmount', async () => (await run()).unmount(options)),
  );
  add('keep', 'take, send and restore snapshots for the agent; started by stellwerk-keeper.service')
    .option('--machine-id <hex>', 'identity of this host (default: as the agent)')
    .action((options: PoolOptions) => attempt('pool keep', async () => (await run()).keep(options)));
  return withNotes(command, {
    text: [
      '"stellwerk setup" creates the pool on a host without volumes, and "stellwerk doctor" reports its state. All of these commands need root, and can be repeated after an interruption.',
    ],
    exitStatus: [
      ['0', 'done'],
      ['1', 'refused or failed, or a scrub has found errors; the message says what to do'],
      ['2', 'wrong options'],
    ],
    examples: [['stellwerk pool convert', 'Give the existing volumes of this host snapshots.']],
    files: [
      ['/var/lib/stellwerk/volumes.pool', 'the pool file, its settings, plain volumes, and the logs of PostgreSQL'],
    ],
  });
}
