import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { packageRoot } from '../src/native/load.ts';
import { type BenchRow, benchRow, median } from './row.ts';

const rounds = 25;

/** Simple commands load only what they need, so `help` takes at most 1.5 × as long as an empty Node.js program. */
export async function measure(): Promise<readonly BenchRow[]> {
  const program = join(packageRoot(), 'bin', 'stellwerk.js');
  const commands = {
    'node -e 0': ['-e', '0'],
    'stellwerk --help': [program, '--help'],
    'vagga --help': [program, 'vagga', '--help'],
  };
  const times = new Map<string, number[]>(Object.keys(commands).map((name) => [name, []]));
  // Runs the commands in turns, so that other load affects all of them equally.
  for (let round = 0; round < rounds; round++) {
    for (const [name, args] of Object.entries(commands)) {
      const start = process.hrtime.bigint();
      const { status } = spawnSync(process.execPath, args, { stdio: 'ignore' });
      if (status !== 0) throw new Error(`${name} ended with ${status}`);
      times.get(name)?.push(Number(process.hrtime.bigint() - start) / 1e6);
    }
  }
  const empty = median(times.get('node -e 0') ?? []);
  return ['stellwerk --help', 'vagga --help'].map((name) =>
    benchRow(
      {
        bench: 'cli',
        figure: name,
        value: median(times.get(name) ?? []),
        unit: 'ms',
        peer: 'node -e 0',
        peerValue: empty,
      },
      { maxRatio: 1.5 },
    ),
  );
}
