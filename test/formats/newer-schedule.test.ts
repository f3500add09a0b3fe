import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { hashJson } from '../../src/base/canonical-json.ts';
import { readSchedule } from '../../src/verwalter/schedule/schedule.ts';
import { loadSchedule, saveSchedule } from '../../src/verwalter/schedule/storage.ts';

const data = { state: { 'stellwerk/apps': { format: 3, apps: {}, hosts: {} } } };
const schedule = { timestamp: 1, hash: hashJson(data), origin: 'a'.repeat(32), data };

it('a host does not adopt a schedule of a newer format', () => {
  expect(readSchedule(schedule)).toMatchObject({
    error: expect.stringContaining('the state of the apps has format 3'),
  });
});

it('a stored schedule of a newer format is named, and stays in its place', () => {
  const folder = mkdtempSync(join(tmpdir(), 'newer-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  saveSchedule(folder, schedule);
  expect(() => loadSchedule(folder, () => {})).toThrow(/schedule\.json: the state of the apps has format 3/);
  expect(readdirSync(join(folder, 'schedule'))).toEqual(['schedule.json']);
});
