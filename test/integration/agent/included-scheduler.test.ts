import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { startAgents } from '../../web/agents.ts';

const patiently = { timeout: 120_000, interval: 200 };

it('leads with an empty configuration, until another host has a scheduler file', async () => {
  const empty = mkdtempSync(join(tmpdir(), 'empty-'));
  onTestFinished(() => rmSync(empty, { recursive: true }));
  const { all, folder, stop } = await startAgents(['one', 'two'], empty);
  onTestFinished(stop);
  const schedule = async () => (await all[0]?.get('/v1/schedule')) as { origin: string };
  await expect.poll(schedule, patiently).toMatchObject({ data: { state: { 'stellwerk/apps': { apps: {} } } } });

  const follower = 3 - Number((await schedule()).origin);
  const own = join(folder, String(follower), 'config/scheduler/v1');
  mkdirSync(own, { recursive: true });
  writeFileSync(
    join(own, 'main.lua'),
    'return { scheduler = function(input) return { schedule = { vars = input.hosts } } end }',
  );
  const facts = { cpu: expect.any(Number), memory: expect.any(Number) };
  await expect.poll(schedule, patiently).toMatchObject({ data: { vars: { one: facts, two: facts } } });
}, 360_000);
