// `lithos start-waiting`
import { join } from 'node:path';
import { errorText } from '../../base/error-text.ts';
import { formatProblem } from '../../config/problem.ts';
import { loadMaster } from '../config/master.ts';
import { treeClient } from '../tree/client.ts';

/** Returns the exit code. */
export async function startWaiting(config: string): Promise<number> {
  try {
    const loaded = loadMaster(config);
    if (loaded.kind === 'refused') throw new Error(loaded.problems.map(formatProblem).join('\n'));
    const tree = treeClient(join(loaded.master.runtimeDir, 'tree.sock'));
    const names = (await tree.status()).containers.flatMap(({ name, unconfirmed }) => (unconfirmed ? name : []));
    await tree.startWaiting();
    process.stdout.write(
      names.map((name) => `${name} starts.\n`).join('') || 'No container waits for a schedule now.\n',
    );
    return 0;
  } catch (error) {
    process.stderr.write(`lithos start-waiting: ${errorText(error)}\n`);
    return 1;
  }
}
