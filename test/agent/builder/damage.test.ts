import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { pageOf } from '../../../src/features/builder/agent/log.ts';
import { signingRefusal } from '../../../src/features/builder/agent/rights.ts';
import { openBuildStore } from '../../../src/features/builder/agent/store.ts';
import { messageLine, outputEvent, readMessage } from '../../../src/features/builder/messages.ts';
import { scratchFolder } from '../../support/scratch.ts';

it('the half message of a killed build is dropped', () => {
  const half = messageLine(outputEvent('some words')).slice(1, 40);
  expect(readMessage(half)).toBeNull();
});

it('a damaged line of a log hides no other', () => {
  const { events } = pageOf(['{"event', '{}', JSON.stringify(outputEvent('next'))], 0);
  expect(events.flatMap(({ lines }) => lines)).toEqual(['[a damaged line]', '[a damaged line]', 'next']);
});

it('a text that is no JSON gets no signature', () => {
  expect(signingRefusal('shop', '', 0)).toBe('expected a ticket');
});

it.each(['', '{"id": "0123', '\0\0\0', 'null'])('the record %j is set aside and named once', (text) => {
  const { dir, remove } = scratchFolder('builds-');
  onTestFinished(remove);
  const sound = {
    ...{ id: 'a'.repeat(12), host: 'web1', app: 'shop', by: 'anna', source: { kind: 'files' } },
    ...{ queuedMs: 1, startedMs: 2, endedMs: 3, exit: 0, error: null, cause: null, release: 1 },
  };
  writeFileSync(join(dir, `${sound.id}.json`), JSON.stringify(sound));
  writeFileSync(join(dir, 'damaged.json'), text);
  const warnings: string[] = [];
  const list = () => openBuildStore(dir, (line) => warnings.push(line)).list();
  expect([list(), list()]).toEqual([[sound], [sound]]);
  expect(readdirSync(dir)).toContain('damaged-1.damaged.json');
  expect(warnings).toEqual([expect.stringContaining(join(dir, 'damaged.json'))]);
});
