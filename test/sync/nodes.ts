import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { SyncView } from '../../src/sync/api.ts';
import { type ClusterOptions, type Ended, SyncCluster } from '../support/cluster/sync.ts';
import { freePort } from '../support/free-port.ts';
import { missingPrograms, skipped } from '../support/skipped.ts';
import { untilPasses } from '../support/until.ts';
import { describeTree, writeTree } from './trees.ts';

/** For skipIf(). */
export function cannotSync(what: string, needsRoot = false, ...programs: readonly ('ip' | 'sshd')[]) {
  const reason = needsRoot && process.getuid?.() !== 0 ? 'needs root' : missingPrograms('ssh-keygen', ...programs);
  return skipped(reason === null, what, reason ?? '');
}

export const eventually = <T>(check: () => T | Promise<T>) => untilPasses(check, { intervalMs: 100 });

export async function ends(running: Promise<Ended>, code: number, pattern = /./) {
  const ended = await running;
  expect(ended.code, ended.output).toBe(code);
  expect(ended.output).toMatch(pattern);
  return ended.output;
}

export class Nodes extends SyncCluster {
  static async create(nodes: number, more: Partial<ClusterOptions> = {}) {
    return new Nodes({ dir: mkdtempSync(join(tmpdir(), 'sync-')), nodes, port: await freePort(), ...more });
  }

  tree(files: Parameters<typeof writeTree>[1]) {
    return writeTree(this.dir, files);
  }

  ask(...words: readonly string[]) {
    return this.run([...words, '--to', this.addr(1), '--token-file', join(this.dir, 'token')]);
  }

  remove(path: string, ...more: readonly string[]) {
    return this.run(['sync', 'remove', path, '-i', this.keyFile, '--to', this.addr(1), ...more]);
  }

  async image(node: number, path: string) {
    const { shares } = await this.get<SyncView>(node, '/v1/sync');
    return shares.flatMap(({ images }) => images).find((image) => image.path === path);
  }

  async reach(state: string, path: string, nodes = this.all) {
    for (const node of nodes)
      await eventually(async () => expect(await this.image(node, path), `node${node}`).toMatchObject({ state }));
  }

  expectCopies(root: string, path: string, nodes = this.all) {
    const expected = describeTree(root);
    for (const node of nodes) expect(describeTree(this.path(node, path)), `node${node}`).toEqual(expected);
  }

  /** Also checks that no process and no incomplete image of /images is left. */
  async end() {
    await this.stop();
    const isOurs = (pid: string) => {
      try {
        return readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes(this.dir);
      } catch {
        return false;
      }
    };
    await eventually(() => expect(readdirSync('/proc').filter(isOurs)).toEqual([]));
    const incoming = this.all
      .map((node) => this.path(node, 'images/.sync/incoming'))
      .flatMap((folder) => (existsSync(folder) ? readdirSync(folder) : []));
    rmSync(this.dir, { recursive: true });
    expect(incoming).toEqual([]);
  }
}
