import { describe, expect, it } from 'vitest';
import { hintsFor } from '../../src/apps/model/hints.ts';
import { ownLevel } from '../../src/base/host-capabilities.ts';
import { hostsWithObstacle, refusalCodeOf } from '../../src/base/older-hosts.ts';
import { Shop, web } from './scheduled.ts';

/** h1 is full, and h2 is drained. h3 has this level, and refuses the image. */
async function crowded(level: number, reason = ''): Promise<Shop> {
  const shop = new Shop(3, 2 ** 30);
  for (const host of shop.hosts.values()) host.more = { level: ownLevel };
  shop.host('h2').drained = reason;
  shop.host('h3').more = { level, refused_images: { 'shop/a': 'image waits: disk' } };
  await shop.deploy(web('a', { instances: 2 }));
  return shop;
}

describe('codes', () => {
  it('name the obstacle of a host, whatever words the operator has given as the reason of a drain', async () => {
    const process = (await crowded(ownLevel, 'only 2 GB free on /boot')).view.processes[0]!;
    expect(process.obstacles).toEqual({ h1: ['memory'], h2: ['drained'], h3: ['other'] });
    expect(hostsWithObstacle(process, 'memory')).toEqual(['h1']);
  });

  it('are derived from the words while a host has version 0.4.0', async () => {
    const process = (await crowded(3)).view.processes[0]!;
    expect(process).not.toHaveProperty('obstacles');
    expect([hostsWithObstacle(process, 'memory'), hostsWithObstacle(process, 'drained')]).toEqual([['h1'], ['h2']]);
  });

  it('tell an unknown app from an unknown action, with each version', async () => {
    const buttons = [
      { role: 'blog', action: 'restart' },
      { role: 'shop', action: 'fly' },
    ];
    expect(await (await crowded(ownLevel)).round(...buttons)).toMatchObject([
      { code: 'no-app' },
      { code: 'no-action' },
    ]);
    const older = (await (await crowded(3)).round(...buttons)) as { error: string }[];
    expect(older.map(Object.keys)).toEqual([['error'], ['error']]);
    expect(older.map(({ error }) => refusalCodeOf(error, undefined))).toEqual(['no-app', 'no-action']);
  });

  it('choose the hint, also if the output of a check has the words of another cause', () => {
    const failed = { app: 'shop', name: 'web', output: [], program: undefined, processes: [] };
    const end = 'fails its check: the command did not end within 5 s: the cache is at its memory limit';
    expect(hintsFor({ ...failed, end, cause: { code: 'command-timeout' } })).toEqual([
      expect.stringContaining('check.timeout'),
    ]);
  });
});
