import { expect, it } from 'vitest';
import { type Alert, groupIdOf } from '../../../src/agent/problems/alert.ts';
import { delaysEnd, delaysStart, noPatience, patienceAfter } from '../../../src/features/alerts/agent/patience.ts';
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

it('a blocked path gets time to recover after the repair of a tunnel key', () => {
  const key = crash({ id: 'key', kind: 'tunnel-key-twice', app: null, host: 'n1' }).alert;
  const path = crash({ id: 'path', kind: 'path-blocked', app: null, host: 'n1', from: 'n2' }).alert;
  let patience = noPatience;
  const isDelayed = (firing: readonly Alert[], round: number): boolean => {
    patience = patienceAfter(patience, { firing, active: new Set(), delivered: [] }, round);
    return delaysStart(patience, { ...path, id: groupIdOf(path) }, round);
  };
  isDelayed([key, path], 0);
  expect([isDelayed([path], 1), isDelayed([path], 12)]).toEqual([true, false]);
});
