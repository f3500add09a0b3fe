import { join } from 'node:path';
import { damageOn, damageText, errorsText } from '../../../apps/storage/model/damage-view.ts';
import { type Keeper, keeperSocketOf } from '../../../apps/storage/model/keeper-api.ts';
import { keeperClient } from '../../../apps/storage/pool/client.ts';
import { exits } from '../../../client/exits.ts';
import { hostOf, type PoolOptions, say } from './run.ts';

const print = (line: string): void => void process.stdout.write(`${line}\n`);

export async function keeperFor(options: PoolOptions): Promise<Keeper> {
  const { master } = await hostOf(options);
  return keeperClient(keeperSocketOf(join(master.runtimeDir, 'tree.sock')));
}

export async function scrub(options: PoolOptions): Promise<number> {
  const keeper = await keeperFor(options);
  say('The keeper reads the whole pool. It continues if this command is interrupted.');
  const list = await keeper.scrub();
  const errors = list.pool.health?.unexplained;
  const lines = damageOn(list).map(damageText);
  if (errors) lines.push(`btrfs has counted errors (${errorsText(errors)}) that no damaged file explains`);
  for (const line of lines) print(`${line}.`);
  if (lines.length > 0) throw new Error('the pool has errors; "stellwerk status" says what to do');
  const found = list.pool.health?.found;
  print(
    found
      ? `The scrub has found errors (${errorsText(found)}), but the damaged data has been replaced or deleted since. Check the disk.`
      : 'The pool has no errors.',
  );
  return exits.fine;
}

export async function salvage(volume: string, id: string, options: PoolOptions): Promise<number> {
  const { snapshot, omitted } = await (await keeperFor(options)).salvage(volume, id);
  for (const path of omitted) print(`Left out: ${JSON.stringify(path)}`);
  print(
    `The snapshot ${snapshot} has all readable files. To use it: stellwerk volumes restore ${volume} --at ${snapshot}`,
  );
  return exits.fine;
}
