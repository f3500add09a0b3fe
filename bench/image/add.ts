// ADD of a tar file, beside tar and a checksum.
import { spawnSync } from 'node:child_process';
import { linkSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { packageRoot } from '../../src/native/load.ts';
import { must } from '../programs.ts';
import { median } from '../row.ts';

export interface AddCost {
  readonly seconds: number;
  readonly peerSeconds: number;
}

/** Each round has an empty cache. Nothing is deleted between rounds, because ext4 is slow to reuse inodes. */
export function measureAdd(archive: string, dir: string, rounds: number): AddCost {
  const project = join(dir, 'project');
  mkdirSync(project, { recursive: true });
  linkSync(archive, join(project, 'root.tar'));
  writeFileSync(join(project, 'Dockerfile'), 'FROM scratch\nADD root.tar /\n');
  const timed = (name: string, program: string, words: readonly string[]): number => {
    const folder = join(dir, name);
    mkdirSync(folder);
    must(spawnSync('sync', ['-f', dir]), 'sync');
    const env = { ...process.env, XDG_CACHE_HOME: folder, TARGET: folder };
    const startMs = performance.now();
    must(spawnSync(program, words, { cwd: project, env, encoding: 'utf8' }), program);
    return (performance.now() - startMs) / 1000;
  };
  const builder = join(packageRoot(), 'build/tools/bench-build.js');
  timed('code-cache', process.execPath, [builder, '--write-cache']);
  const [own, peer]: [number[], number[]] = [[], []];
  for (let round = 0; round < rounds; round++) {
    own.push(timed(`own-${round}`, process.execPath, [builder]));
    peer.push(timed(`peer-${round}`, 'sh', ['-c', 'b2sum -l 256 root.tar && tar -xf root.tar -C "$TARGET"']));
  }
  return { seconds: median(own), peerSeconds: median(peer) };
}
