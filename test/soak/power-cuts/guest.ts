// A User Mode Linux. Its page cache is the memory of a process, so SIGKILL loses all that it has not written to its disk.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { packageRoot } from '../../../src/native/load.ts';
import { eventPrefix, type GuestEvent, type Orders } from './events.ts';

export interface Guest {
  /** Resolves when all its processes have ended, and all its events are delivered. */
  readonly ended: Promise<unknown>;
  kill(): void;
}

export function createDisk(dir: string): void {
  const disk = join(dir, 'disk.img');
  writeFileSync(disk, '');
  truncateSync(disk, 8 * 2 ** 30);
  execFileSync('mkfs.ext4', ['-q', '-E', 'lazy_itable_init=0', disk]);
}

/** The last line may be cut off. */
function eventOf(line: string): GuestEvent | null {
  try {
    return line.startsWith(eventPrefix) ? (JSON.parse(line.slice(eventPrefix.length)) as GuestEvent) : null;
  } catch {
    return null;
  }
}

export function boot(dir: string, orders: Orders, onEvent: (event: GuestEvent) => void): Guest {
  writeFileSync(join(dir, 'orders.json'), JSON.stringify(orders));
  const words = [
    ...['mem=1500M', 'root=/dev/root', 'rootfstype=hostfs', 'rootflags=/', 'ro', 'quiet', 'con=null', 'con0=null,fd:1'],
    ...[`ubd0=${join(dir, 'disk.img')}`, `uml_dir=${dir}`],
    `init=${join(packageRoot(), 'test/soak/power-cuts/guest/init.sh')}`,
    // Selects the thrifty options of support/node.ts.
    'VITEST=1',
    `STELLWERK_NODE_PROGRAM=${process.execPath}`,
    `STELLWERK_GUEST=${join(packageRoot(), 'build/tools/soak-power-cuts-guest.js')}`,
    `STELLWERK_SOAK_DIR=${dir}`,
  ];
  // The kernel has a process for each of its own, and one that writes the disk. The group has them all.
  const kernel = spawn('linux.uml', words, { stdio: ['ignore', 'pipe', 'pipe'], detached: true });
  const startMs = Date.now();
  for (const input of [kernel.stdout, kernel.stderr]) {
    createInterface({ input }).on('line', (line) => {
      const event = eventOf(line);
      if (event !== null) onEvent(event);
      if (line.startsWith('REPEATING ')) process.stdout.write(`${line}\n`);
      if (line !== '') appendFileSync(join(dir, 'console.log'), `${orders.boot} ${Date.now() - startMs} ${line}\n`);
    });
  }
  const kill = (): void => {
    try {
      if (kernel.pid !== undefined) process.kill(-kernel.pid, 'SIGKILL');
    } catch {
      // It has ended already.
    }
  };
  kernel.on('exit', kill);
  return { ended: once(kernel, 'close'), kill };
}
