import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { startRecorder } from '../../src/cantal/archive/recorder.ts';
import { restoreHistory } from '../../src/cantal/storage.ts';
import { refuseNewerPositions } from '../../src/features/log-drains/saved.ts';
import { defaultRecordKeep } from '../../src/verwalter/recording/record-keep.ts';
import { openRecorder } from '../../src/verwalter/recording/recorder.ts';
import { memoryScanner } from '../cantal/memory-scanner.ts';

function folderWith(name: string, text: string) {
  const folder = mkdtempSync(join(tmpdir(), 'newer-files-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, name), text);
  const contents = () => readdirSync(folder).map((each) => [each, readFileSync(join(folder, each), 'utf8')]);
  return { folder, contents };
}

const log = expect.unreachable;

it.each<[string, string, (folder: string) => unknown]>([
  [
    'current.history',
    'STWHIST9',
    (folder) => restoreHistory({ folder, scanner: memoryScanner(), keepHistoryMs: 0, log }),
  ],
  [
    'hour-20260301T1900Z.archive',
    'STWARCH9',
    (folder) => startRecorder({ folder, maxBytes: 1, moment: () => expect.unreachable(), log }),
  ],
  ['loki.json', '{"version": 9}', (folder) => refuseNewerPositions(folder, log)],
])('a newer %s ends the start with its name, and stays', (name, text, start) => {
  const { folder, contents } = folderWith(name, text);
  expect(() => start(folder)).toThrow(new RegExp(`${name}: the .* has format 9`));
  expect(contents()).toEqual([[name, text]]);
});

it('a newer recording is reported, and neither moved aside nor pruned', async () => {
  const { folder: dir, contents } = folderWith('1.rounds', 'SWROUND9');
  const lines: string[] = [];
  const recorder = openRecorder({
    ...{ dir, keep: defaultRecordKeep, nowMs: Date.now, setError() {} },
    log: (line) => void lines.push(line),
  });
  expect(await recorder.heads()).toEqual([]);
  await recorder.stop();
  expect(lines).toEqual([expect.stringContaining('1.rounds: the recording of the scheduler has format 9')]);
  expect(contents()).toEqual([['1.rounds', 'SWROUND9']]);
});
