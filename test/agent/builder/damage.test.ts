import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { pageOf } from '../../../src/agent/builder/log.ts';
import { signingRefusal } from '../../../src/agent/builder/rights.ts';
import { openBuildStore } from '../../../src/agent/builder/store.ts';
import { messageLine, outputEvent, readMessage } from '../../../src/apps/builder/messages.ts';
import { scratchFolder } from '../../support/scratch.ts';

it('the half message of a killed build is output', () => {
  const half = messageLine(outputEvent('some words')).slice(1, 40);
  expect(readMessage(half)).toEqual(outputEvent(half));
});

it('a damaged line of a log hides no other', () => {
  const { events } = pageOf(['{"event', JSON.stringify(outputEvent('next'))], 0);
  expect(events.flatMap(({ lines }) => lines)).toEqual(['[a damaged line]', 'next']);
});

it('a text that is no JSON gets no signature', () => {
  expect(signingRefusal('shop', '', 0)).toBe('expected a ticket');
});

it.each(['', '{"id": "0123', '\0\0\0', 'null'])('the record %j is skipped and named', (text) => {
  const { dir, remove } = scratchFolder('builds-');
  onTestFinished(remove);
  const sound = { id: 'a'.repeat(12), app: 'shop', queuedMs: 1, exit: 0 };
  writeFileSync(join(dir, `${sound.id}.json`), JSON.stringify(sound));
  writeFileSync(join(dir, 'damaged.json'), text);
  const warnings: string[] = [];
  expect(openBuildStore(dir, (line) => warnings.push(line)).list()).toEqual([sound]);
  expect(warnings).toEqual([expect.stringContaining(join(dir, 'damaged.json'))]);
});
