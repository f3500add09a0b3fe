import { chmodSync, rmSync, statSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { minSpareFiles } from '../../src/sync/placer/spares.ts';
import type { Verification } from '../../src/sync/protocols.ts';
import { LocalPlacer } from './local-placer.ts';
import { describeTree } from './trees.ts';

const library = Object.fromEntries(Array.from({ length: minSpareFiles }, (_, at) => [`lib/${at % 5}/${at}`, `${at}`]));

async function placed(files: object = {}) {
  const node = new LocalPlacer();
  const root = node.tree({ 'app/main': 'sound', big: 600_000, ...files });
  symlinkSync('app/main', join(root, 'link'));
  const { image } = await node.push(root, '/s/a');
  const verify = async (depth: Verification['depth'] = 'changed') =>
    (await node.call('verify', { path: '/s/a', depth })).damage;
  return { node, root, image, verify, at: (path: string) => node.at(`a/${path}`) };
}

/** It keeps size and time, so only the content and the time of the inode show it. */
function hiddenEdit(file: string): void {
  const { mtimeMs } = statSync(file);
  writeFileSync(file, 'wrong');
  utimesSync(file, mtimeMs / 1000, mtimeMs / 1000);
}

describe('a stored image', () => {
  it.each<[string, (at: (path: string) => string) => void]>([
    ['"/app/main" has changed', (at) => hiddenEdit(at('app/main'))],
    ['"/big" has changed', (at) => writeFileSync(at('big'), 'short')],
    ['"/app" has changed', (at) => chmodSync(at('app'), 0o777)],
    ['"/app/main" is missing', (at) => rmSync(at('app/main'))],
    ['"/app/more" was added', (at) => writeFileSync(at('app/more'), '')],
    ['"/link" has changed', (at) => void [rmSync(at('link')), symlinkSync('big', at('link'))]],
  ])('is fetched again if %s', async (damage, change) => {
    const { node, root, image, verify, at } = await placed();
    const before = describeTree(at(''));
    expect(await verify()).toBe(null);
    change(at);
    expect(await verify()).toBe(damage);
    await node.restart();
    expect(await node.image('/s/a')).toMatchObject({ state: 'wanted', damage, isComplete: false });
    const { sent } = await node.push(root, image.path);
    expect(sent).toBe(damage.includes('/big') ? 600_000 : damage.includes('/app/main') ? 5 : 0);
    expect(describeTree(at(''))).toEqual(before);
    expect(await node.image('/s/a')).toMatchObject({ state: 'ready', isRepaired: true });
    expect(await verify()).toBe(null);
  });

  it('is repaired from a later image that has the file', async () => {
    const { node, root, image, verify, at } = await placed();
    hiddenEdit(at('app/main'));
    await verify();
    expect(await node.call('begin', image)).toMatchObject({ missingBytes: 5 });
    utimesSync(join(root, 'app/main'), 9, 9);
    await node.push(root, '/s/b');
    expect(await node.call('begin', image)).toMatchObject({ missingBytes: 0 });
    expect(await node.call('finish', image)).toEqual({ kind: 'done' });
    expect(await verify()).toBe(null);
  });

  it('is sound after a change of times, or without its index', async () => {
    const { node, image, verify, at } = await placed();
    utimesSync(at('big'), 5, 5);
    expect(await verify()).toBe(null);
    rmSync(node.at(`.sync/indexes/${image.id}`));
    await node.restart();
    await node.survey();
    expect(await verify()).toBe(null);
  });

  it('passes no damaged piece on, and gives no damaged file to the next version', async () => {
    const { node, root, image, at } = await placed();
    hiddenEdit(at('app/main'));
    expect((await node.push(root, '/s/b')).sent).toBe(5);
    node.nowMs += 61_000;
    await expect(node.call('piece', { ...image, piece: 0, only: null })).rejects.toThrow('damaged');
    expect(await node.image('/s/a')).toMatchObject({ state: 'wanted', damage: '"/app/main" has changed' });
  });

  it('of many files is hashed if an inode has changed, but not for each instance of a deployment', async () => {
    const { node, verify, at } = await placed(library);
    node.nowMs += 20_000;
    hiddenEdit(at('app/main'));
    expect(await verify('in-use')).toBe(null);
    expect(await verify()).toBe('"/app/main" has changed');
  });

  it('of many files is hashed completely after a day', async () => {
    const { node, verify, at } = await placed(library);
    await sleep(50);
    // The placer's clock is ahead, so that the next edit seems to leave its inode as it is, like a fault of the disk.
    node.nowMs = Date.now() + 600_000;
    expect(await verify()).toBe(null);
    hiddenEdit(at('app/main'));
    expect(await verify()).toBe(null);
    node.nowMs += 86_400_000;
    expect(await verify()).toBe('"/app/main" has changed');
  });
});
