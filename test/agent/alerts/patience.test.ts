import { expect, it } from 'vitest';
import type { Alert } from '../../../src/agent/alerts/alert.ts';
import { delaysEnd, noPatience, patienceAfter } from '../../../src/agent/alerts/patience.ts';
import { crash } from './examples.ts';

const failedJob = crash({ kind: 'job-failing' }).alert;
const noLeader = crash({ id: 'other', kind: 'no-leader', app: null }).alert;

function endsWithin(rounds: number, firing: readonly Alert[]): boolean {
  let patience = noPatience;
  for (let round = 0; round <= rounds; round++)
    patience = patienceAfter(patience, { firing, active: new Set(), delivered: [failedJob] }, round);
  return !delaysEnd(patience, failedJob, rounds);
}

it('the alert of an app that nobody reports ends only while there is a leader', () => {
  expect([endsWithin(20, []), endsWithin(20, [noLeader])]).toEqual([true, false]);
});
