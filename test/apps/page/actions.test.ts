import { execFileSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import type { AppView } from '../../../src/apps/model/api.ts';
import { hashOf } from '../../../src/apps/model/secret-release.ts';
import type { VolumeView } from '../../../src/apps/storage/model/view.ts';
import type { BackupView } from '../../../src/features/backups/model/api.ts';
import { openSecret, saltOf, secretHashOf } from '../../../src/lithos/secrets/secret.ts';
import { generateKey } from '../../../src/ssh/private-key.ts';
import { publicKeyLine } from '../../../src/ssh/public-key.ts';
import { commandLine } from '../../../web/src/actions/action.ts';
import { backupPoints, keyOf, snapshotPoints, timelineOf } from '../../../web/src/apps/data/points.ts';
import { keptText, restoreCommand, restoreQuestion } from '../../../web/src/apps/data/restore-text.ts';
import { sealForApp } from '../../../web/src/apps/seal.ts';
import { snapshotOf, volumeOf } from './samples.ts';

describe('the timeline of data', () => {
  const pointsOf = (...volumes: readonly VolumeView[]) => timelineOf(snapshotPoints(volumes));
  const questionOf = (...volumes: readonly VolumeView[]) =>
    restoreQuestion({ processes: [] } as unknown as AppView, volumes, pointsOf(...volumes)[0]!, 0);

  it('shows a set once, and warns of snapshots from different moments', () => {
    const data = volumeOf('data', snapshotOf('d1', 0, { set: { others: ['w1'] } }), snapshotOf('d2', 60_000));
    const points = pointsOf(data, volumeOf('wal', snapshotOf('w1', 0, { set: { others: ['d1'] } })));
    expect(points.map((point) => [restoreCommand('shop', point), point.warnings])).toEqual([
      ['stellwerk volumes restore shop/data shop/wal --at d2,w1', [expect.stringContaining('60 s apart')]],
      ['stellwerk volumes restore shop/data shop/wal --at d1,w1', []],
    ]);
  });

  it('does not take the time of an import for that of its data', () => {
    const imported = volumeOf('data', snapshotOf('d1', 9_000, { reason: 'import', isHistory: false }));
    expect(questionOf(imported, volumeOf('wal', snapshotOf('w1', 0)))).toMatchObject({
      losses: [expect.stringContaining('All present files of “data”.')],
      warnings: [expect.stringContaining('stays in “wal”')],
    });
  });

  it('promises no snapshot of the files on a lost host', () => {
    const { effects, warnings } = questionOf({
      ...volumeOf('data', snapshotOf('d1', 0, { hosts: ['web2'] })),
      state: 'lost',
    });
    expect(effects).toContain('data continues on web2.');
    expect(effects).not.toContain(keptText);
    expect(warnings).toEqual([expect.stringContaining('web1 may only be cut off')]);
  });

  it('points to a newer copy of a lost volume', () => {
    const copies = [0, 9_000].map((atMs) => snapshotOf(`d${atMs}`, atMs, { hosts: ['web2'] }));
    const lost = { ...volumeOf('data', ...copies), state: 'lost' } as const;
    expect(
      restoreQuestion({ processes: [] } as unknown as AppView, [lost], pointsOf(lost)[1]!, 0).warnings?.[0],
    ).toContain('web2 has a newer snapshot');
  });

  it('combines only the backups of one moment and one app', () => {
    const backup = (id: string, subject: string, atMs: number): BackupView => ({
      id,
      subject,
      atMs,
      cluster: 'c',
      host: 'web1',
      bytes: 1,
    });
    const all = [
      backup('d2', 'shop/data', 2),
      backup('b1', 'blog/data', 1),
      backup('d1', 'shop/data', 1),
      backup('w1', 'shop/wal', 1),
    ];
    const points = timelineOf(backupPoints([volumeOf('data'), volumeOf('wal')], all, 'web3'));
    expect(points.map(keyOf)).toEqual(['d2', 'd1 w1']);
    expect(restoreCommand('shop', points[0]!)).toBe('stellwerk backups restore shop/data --backup d2 --host web3');
  });
});

it('quotes the words of a command for the shell', () => {
  const script = `stellwerk() { printf '%s|' "$@"; }; ${commandLine('web=2', false, "it's $HOME; *", '')}`;
  expect(execFileSync('sh', ['-c', script], { encoding: 'utf8' })).toBe("web=2|it's $HOME; *||");
});

it('salts the hash of a secret as the command does', () => {
  const key = generateKey();
  const salt = saltOf(key, 'shop');
  const wire = sealForApp(publicKeyLine(key.publicKey), 'shop', 'value', Buffer.from(salt).toString('base64'));
  expect(openSecret([wire], [key], ['shop'])).toEqual({ secret: 'value' });
  expect(hashOf(wire)).toContain(secretHashOf('value', salt));
});
