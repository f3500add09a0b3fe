import { execFile, spawn } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import type { Network } from '../../test/support/network.ts';
import { need } from '../programs.ts';

/** Seconds for a copy to an rsync daemon on a node. Unlike sync, it neither encrypts nor waits for the disk. */
export async function rsyncSeconds(
  network: Network,
  dir: string,
  node: number,
  source: string,
  name: string,
  more: readonly string[] = [],
): Promise<number> {
  const folder = join(dir, `rsync${node}`);
  mkdirSync(folder, { recursive: true });
  writeFileSync(
    `${folder}.conf`,
    `reverse lookup = no\n[images]\npath = ${folder}\nread only = no\nuid = 0\ngid = 0\n`,
  );
  const on = (host: number, ...words: readonly string[]): [string, string[]] => {
    const [program = '', ...rest] = [...network.within(host), need('rsync'), ...words];
    return [program, rest];
  };
  const daemon = spawn(...on(node, '--daemon', '--no-detach', `--config=${folder}.conf`), { stdio: 'ignore' });
  try {
    await sleep(600);
    const startMs = performance.now();
    await promisify(execFile)(...on(0, '-a', ...more, `${source}/`, `rsync://${network.ipOf(node)}/images/${name}`));
    return (performance.now() - startMs) / 1000;
  } finally {
    daemon.kill('SIGKILL');
  }
}
