// Simulates a background worker: takes a job every second and counts it.
import { setTimeout as sleep } from 'node:timers/promises';
import { exportValues } from './values.mjs';

const labels = { group: 'worker', node: process.env.NODE };
const [jobs, state] = [0, 1];
const set = exportValues([
  ['counter 8', { metric: 'jobs', ...labels }],
  ['state 64', { state: 'worker', ...labels }],
]);

process.on('SIGTERM', () => process.exit(0));
for (let done = 0; ; done++) {
  set(jobs, done);
  set(state, 'idle');
  await sleep(1000);
  set(state, 'working');
}
