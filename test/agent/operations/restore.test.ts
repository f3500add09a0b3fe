import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { continueState } from '../../../src/features/backups/state/state-folder.ts';

it.each([[[]], [[{ key: 'people/ada', at: 2 }]]])(
  'a restore drops the operations of the backup and of the host, and keeps %j',
  (others) => {
    const folder = mkdtempSync(join(tmpdir(), 'restored-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const file = join(folder, 'records.json');
    writeFileSync(file, JSON.stringify({ version: 1, records: [{ key: 'operations/0', at: 1 }, ...others] }));
    continueState(folder, { former: folder, isSameMachine: false });
    expect(JSON.parse(readFileSync(file, 'utf8')).records).toEqual([...others, ...others]);
  },
);
