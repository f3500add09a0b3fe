import { execFileSync, spawnSync } from 'node:child_process';
import { closeSync, openSync, readdirSync, readFileSync, rmSync, writeFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import { damageFindings } from '../../../src/agent/problems/damage.ts';
import { ensureText } from '../../../src/apps/setup/files.ts';
import type { Snapshot } from '../../../src/apps/storage/model/keeper-api.ts';
import { mountPool, poolFileOf, unmountPool } from '../../../src/apps/storage/pool/pool.ts';
import { dropCache } from '../../../src/apps/storage/pool/read-files.ts';
import { scrubEveryMs } from '../../../src/apps/storage/pool/scrub-plan.ts';
import { LocalHost } from '../../apps/keeper/local-host.ts';
import { poolsObstacle } from '../../support/cluster/pool.ts';
import { flipBit, numberedLines } from '../../support/flip-bit.ts';
import { skipped } from '../../support/skipped.ts';
import { story } from '../../support/story.ts';

const obstacle = poolsObstacle();

describe.skipIf(skipped(obstacle === null, 'damaged pools', obstacle ?? ''))(
  'a flipped bit',
  { timeout: 60_000 },
  () => {
    let holder: LocalHost;
    let other: LocalHost;

    async function findings(host: LocalHost) {
      return damageFindings({ apps: { host: [], router: [], state: null, kept: await host.keeper.list() } });
    }
    const problems = async (host: LocalHost) =>
      (await findings(host)).map(({ kind, message }) => `${kind}: ${message}`);

    async function create(name: string): Promise<Snapshot> {
      await holder.create(`shop/${name}`, 'echo sound > other');
      writeFileSync(holder.path(`shop/${name}/rows`), numberedLines(name));
      return holder.snapshot(`shop/${name}`);
    }
    async function send(volume: string, meta: Snapshot, parent?: Snapshot): Promise<void> {
      const base = parent && { parent: parent.id };
      await other.keeper.receive(
        volume,
        { meta, ...base },
        await holder.keeper.send(volume, { snapshot: meta.id, ...base }),
      );
    }

    beforeAll(async () => {
      [holder, other] = [new LocalHost(), new LocalHost()];
      await Promise.all([holder.start({}), other.start({})]);
    });
    afterAll(() => {
      for (const host of [holder, other]) host?.stop();
    });

    const step = story();

    step('in a copy is found behind the page cache, and a full stream replaces that copy', async () => {
      const first = await create('copied');
      await send('shop/copied', first);
      holder.sh('shop/copied', 'echo more > other');
      const second = await holder.snapshot('shop/copied');
      await send('shop/copied', second, first);
      await other.keeper.hold('shop/copied', 'copy 1', [second.id]);
      expect(readFileSync(other.dataOf('shop/copied', second.id, 'rows'), 'utf8')).toBe(numberedLines('copied'));
      flipBit(other.root, 'copied-3000');

      expect(await other.keeper.verify('shop/copied', second.id)).toMatchObject([{ path: 'rows' }]);
      await other.restart();
      expect(await problems(other)).toEqual([
        'copy-damaged: The copy of shop/copied is damaged: the file "rows" cannot be read',
      ]);
      await expect(send('shop/copied', second, first)).rejects.toThrow('is damaged, and cannot be a parent');
      await send('shop/copied', second);
      expect(await other.keeper.verify('shop/copied', second.id)).toEqual([]);
      expect((await other.snapshots('shop/copied')).at(-1)?.holds).toEqual(['copy 1']);
      await other.keeper.discard('shop/copied', first.id);
      await other.local.scrubber.watch();
      expect(await problems(other)).toEqual([]);
    });

    step('is found by the weekly scrub, whose time outlasts a restart', async () => {
      const { id } = await create('idle');
      await holder.local.scrubber.scrubIfDue();
      flipBit(holder.root, 'idle-3000');
      holder.aheadMs = scrubEveryMs - 3600_000;
      await holder.restart();
      await holder.local.scrubber.scrubIfDue();
      expect(await problems(holder)).toEqual([]);
      holder.aheadMs = scrubEveryMs;
      await holder.local.scrubber.scrubIfDue();
      expect(await problems(holder)).toEqual([
        'volume-damaged: The live volume shop/idle is damaged: the file "rows" cannot be read',
      ]);

      const { snapshot, omitted } = await holder.keeper.salvage('shop/idle', id);
      expect([omitted, readdirSync(holder.dataOf('shop/idle', snapshot))]).toEqual([['rows'], ['other']]);
      await holder.keeper.promote('shop/idle', { snapshot, id: 'idle', generation: 2 });
      expect(await problems(holder)).toEqual([
        expect.stringContaining(`snapshot-damaged: The snapshot ${id} of shop/idle`),
      ]);
      await holder.keeper.discard('shop/idle', id);
      await holder.keeper.scrub();
      expect(await problems(holder)).toEqual([]);
    });

    step('that a program has met is reported, and does not reach the copy', async () => {
      const first = await create('live');
      await send('shop/live', first);
      flipBit(holder.root, 'live-3000');
      await dropCache(holder.path('shop/live/rows'));
      expect(() => holder.sh('shop/live', 'cat rows')).toThrow('Input/output error');
      holder.aheadMs += 3600_000;
      await holder.local.scrubber.watch();
      holder.sh('shop/live', 'echo more > other');
      const second = await holder.snapshot('shop/live');
      expect(await problems(holder)).toEqual([expect.stringContaining('volume-damaged: The live volume shop/live')]);

      await expect(send('shop/live', second)).rejects.toThrow();
      await send('shop/live', second, first);
      expect(await other.keeper.verify('shop/live', second.id)).toEqual([]);

      holder.sh('shop/live', 'mv rows renamed');
      await holder.snapshot('shop/live');
      await expect
        .poll(() => problems(holder), { timeout: 30_000 })
        .toEqual([expect.stringMatching(/^volume-damaged.*"renamed"/)]);
      holder.sh('shop/live', 'rm -f renamed');
      await holder.snapshot('shop/live');
      expect(await problems(holder)).toEqual([expect.stringContaining('snapshot-damaged: 3 snapshots of shop/live')]);
    });

    step('in the superblock gets advice that repairs the pool', async () => {
      await unmountPool(other.root);
      // The mount namespaces of other tests may keep the former file system alive.
      rmSync(poolFileOf(other.root));
      ensureText(join(other.dir, 'content/note'), 'kept');
      execFileSync('truncate', ['--size=256M', poolFileOf(other.root)]);
      execFileSync('mkfs.btrfs', ['--quiet', '--rootdir', join(other.dir, 'content'), poolFileOf(other.root)]);
      const file = openSync(poolFileOf(other.root), 'r+');
      writeSync(file, Buffer.alloc(4096), 0, 4096, 65536);
      closeSync(file);
      await expect(mountPool(other.root)).rejects.toThrow('bad superblock');
      expect((await other.keeper.list()).pool.unmounted).toBeDefined();
      const [{ kind, advice } = { kind: '', advice: '' }] = await findings(other);
      expect(kind).toBe('pool-unmounted');
      spawnSync('btrfs', /btrfs (rescue .*\.img)/.exec(advice)?.[1]?.split(' ') ?? []);
      await mountPool(other.root);
      expect([readFileSync(other.path('note'), 'utf8'), await problems(other)]).toEqual(['kept', []]);
    });
  },
);
