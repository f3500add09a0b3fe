import { lstatSync, mkdtempSync, renameSync, rmSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** `make` returns a path in an empty folder. It becomes `target` only when it is complete. */
export async function createWhole<T>(
  target: string,
  make: (folder: string) => Promise<readonly [string, T]>,
): Promise<T> {
  const refuseExisting = (): void => {
    if (lstatSync(target, { throwIfNoEntry: false })) throw new Error(`${target} exists; name another destination`);
  };
  refuseExisting();
  if (!statSync(dirname(target), { throwIfNoEntry: false })) throw new Error(`there is no folder ${dirname(target)}`);
  const folder = mkdtempSync(join(dirname(target), '.stellwerk-'));
  const clear = (): void => rmSync(folder, { recursive: true, force: true });
  const interrupt = (signal: NodeJS.Signals): void => {
    clear();
    process.kill(process.pid, signal);
  };
  process.once('SIGINT', interrupt).once('SIGTERM', interrupt);
  try {
    const [made, result] = await make(folder);
    refuseExisting();
    renameSync(made, target);
    return result;
  } finally {
    process.off('SIGINT', interrupt).off('SIGTERM', interrupt);
    clear();
  }
}
