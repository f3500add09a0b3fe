import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { appsLibrary } from '../../src/apps/policy/library.ts';
import { readManifest } from '../../src/apps/project/manifest/read.ts';
import { appSimulation } from '../../src/apps/simulate/simulate-app.ts';
import { readConfig } from '../../src/config/load.ts';
import { includedSources } from '../../src/verwalter/scheduler/sources.ts';
import { planSchemaWith } from '../../src/verwalter/simulate/plan.ts';
import { runWithApps } from '../support/run-with-apps.ts';

async function simulated(trace: string, minutes: number) {
  const folder = mkdtempSync(join(tmpdir(), 'simulate-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, 'stellwerk.yaml'), 'instances: {min: 2, max: 30, requests: 50/s}');
  writeFileSync(join(folder, 'trace.csv'), trace);
  const text = `app: {manifest: stellwerk.yaml, requests: {web: !Trace {file: trace.csv, every: 10m}}}
events: [!Load {at: 5m, for: 2m, factor: 4}]`;
  const read = readConfig('plan.yaml', Buffer.from(text), planSchemaWith(appSimulation));
  if (read.kind === 'refused') throw new Error(JSON.stringify(read.problems));
  const { plan, settings } = read.value;
  if (settings === null) throw new Error('the plan has no app');
  const scheduler = { sources: includedSources(appsLibrary), runtime: {}, runner: { run: runWithApps } };
  const story = appSimulation.play(
    { ...scheduler, plan, nodes: 3, seed: 1, durationMs: minutes * 60_000 },
    settings,
    folder,
  );
  for (;;) {
    const step = await story.next();
    if (step.done) return step.value;
  }
}

describe('the simulation of an app', () => {
  it('compares the scheduler with the HPA and fixed numbers', async () => {
    const { sizing = [], failed, warnings } = await simulated('time,count\n0,72000\n10,72000\n', 20);
    const [own, hpa, peak, mean] = sizing;
    expect([failed, warnings]).toEqual([0, []]);
    expect(peak).toMatchObject({ rule: '10 fixed, for the peak', instanceHours: 3, overloadedMinutes: 0 });
    expect(mean).toMatchObject({ rule: '4 fixed, for the mean', overloadedMinutes: 2 });
    expect(own?.overloadedMinutes).toBeLessThan(hpa?.overloadedMinutes ?? 0);
    expect(own?.instanceHours).toBeLessThan(peak?.instanceHours ?? 0);
  });

  it.each([
    ['1\n2\nthree\n', 'trace.csv:3: expected a number'],
    ['1\n', 'the trace ends after 0.16 hours'],
  ])('refuses the trace %j', (trace, message) => expect(simulated(trace, 20)).rejects.toThrow(message));
});

describe('a contradictory range', () => {
  it.each([
    ['instances:\n  max: 2\n  min: 3', /stellwerk.yaml:3.*instances.min.*more than max/],
    ['volumes: {/data: data}\ninstances: {max: 2}', /stellwerk.yaml:2.*instances.*at most one instance/],
    ['instances:\n  sleep-after: 5min', /stellwerk.yaml:2.*instances.sleep-after.*min: 0/],
    ['processes:\n  mail:\n    instances: {min: 0}', /stellwerk.yaml:3.*processes.mail.instances.min.*no http/],
    ['http: none\ninstances: {max: 3, requests: 5/s}', /stellwerk.yaml:2.*instances.requests.*no http/],
    ['instances: {cpu: 70%}', /instances.cpu.*needs max/],
    ['instances: {max: 3, metric: {name: queue, target: 5}}', /instances.metric.*offers no metrics/],
    ['instances: {max: 3, requests: 50}', /instances.requests.*such as 50\/s/],
  ])('is refused with file, line and key: %j', (text, message) => {
    expect(() => readManifest(Buffer.from(text))).toThrow(message);
  });
});
